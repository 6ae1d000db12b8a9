// Package bucket stores files in S3-compatible storage. It connects only to the configured service, and uses only the
// configured access keys: it never searches files or a metadata service for credentials.
//
// If the service is busy or the connection fails, a request is sent up to ten times, over about four seconds. The
// exception is an upload to Google, which is sent just once.
//
// With Amazon S3, requests go to BUCKET.s3.REGION.amazonaws.com. If the configured endpoint is a dual-stack (IPv4 and
// IPv6) name, they go to the bucket's dual-stack name instead. They never go to s3-accelerate.
package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// Scheme starts every location in a bucket.
const Scheme = "s3://"

// partSize is half of the memory that an upload needs. S3 allows 10,000 parts, so files can have 78 GiB.
const partSize = 8 << 20

// stallTimeout is how long a connection may transfer nothing. Tests shorten it.
var stallTimeout = 2 * time.Minute

// Config describes the service.
type Config struct {
	Endpoint             *url.URL // http or https, and a host
	Region               string   // "": that of an Amazon endpoint, or else DefaultRegion
	DefaultRegion        string   // "": ask the service
	AccessKey, SecretKey string
	SessionToken         string // only for temporary keys
}

// region prefers the endpoint to the default, because at Amazon the client derives the host from
// the region, and backups often go to another region than that of the machine.
func (c Config) region() string {
	return cmp.Or(c.Region, regionOf(*c.Endpoint), c.DefaultRegion)
}

// amazonRegion matches the name of a region, such as eu-west-1 or us-gov-east-1.
var amazonRegion = regexp.MustCompile(`\b[a-z]{2}(-[a-z]+)+-\d+$`)

// regionOf returns the region that an Amazon endpoint names, or "". The library alone takes
// whatever follows "s3-" for a region, also "accelerate".
func regionOf(endpoint url.URL) string {
	return amazonRegion.FindString(s3utils.GetRegionFromURL(endpoint))
}

// Dir is a directory in a bucket: the objects directly below one prefix. Its methods may be called concurrently. They
// retry failed requests as the package comment describes.
type Dir struct {
	client         *minio.Client
	bucket, prefix string
}

// Open returns the directory s3://BUCKET or s3://BUCKET/PREFIX. It sends no request.
func Open(location string, c Config) (*Dir, error) {
	name, prefix, _ := strings.Cut(strings.TrimPrefix(location, Scheme), "/")
	if s3utils.CheckValidBucketName(name) != nil || strings.Contains(name, ":") {
		return nil, errors.New("invalid bucket name: want s3://BUCKET/PATH, without a host or keys")
	}

	prefix = strings.Trim(prefix, "/")
	if prefix != "" {
		prefix += "/"
	}

	secure := c.Endpoint.Scheme == "https"
	transport, err := minio.DefaultTransport(secure)
	if err != nil {
		return nil, err
	}

	dial, timeout := transport.DialContext, stallTimeout
	transport.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return stallConn{conn, timeout}, nil
	}

	client, err := minio.New(c.Endpoint.Host, &minio.Options{
		Creds:              credentials.NewStaticV4(c.AccessKey, c.SecretKey, c.SessionToken),
		Secure:             secure,
		Region:             c.region(),
		CustomRegionViaURL: regionOf, // for an empty Region
		Transport:          transport,
	})
	if err != nil {
		return nil, err
	}

	// By default, the client replaces Amazon's hosts by their dual-stack names, which a
	// firewall may not know.
	client.SetS3EnableDualstack(strings.Contains(c.Endpoint.Host, ".dualstack."))
	return &Dir{client, name, prefix}, nil
}

// stallConn fails when nothing is transferred in either direction. The total time is unlimited,
// because it depends on the size of a file.
type stallConn struct {
	net.Conn
	timeout time.Duration
}

func (c stallConn) Read(p []byte) (int, error) {
	c.SetDeadline(time.Now().Add(c.timeout))
	return c.Conn.Read(p)
}

func (c stallConn) Write(p []byte) (int, error) {
	c.SetDeadline(time.Now().Add(c.timeout))
	return c.Conn.Write(p)
}

// URL returns the location of a file.
func (d *Dir) URL(name string) string { return Scheme + d.bucket + "/" + d.prefix + name }

// File describes a file in a directory.
type File struct {
	Name     string
	Size     int64
	Modified time.Time
}

// List returns the files of the directory.
func (d *Dir) List(ctx context.Context) (files []File, err error) {
	for object := range d.client.ListObjectsIter(ctx, d.bucket, minio.ListObjectsOptions{Prefix: d.prefix}) {
		if object.Err != nil {
			return nil, d.explain("", object.Err)
		}
		if !strings.HasSuffix(object.Key, "/") {
			files = append(files, File{strings.TrimPrefix(object.Key, d.prefix), object.Size, object.LastModified})
		}
	}
	return files, d.explain("", ctx.Err()) // the client ends a canceled listing without an error
}

// Get returns the content of a file, and its size.
func (d *Dir) Get(ctx context.Context, name string) (io.ReadCloser, int64, error) {
	body, info, _, err := minio.Core{Client: d.client}.GetObject(ctx, d.bucket, d.prefix+name, minio.GetObjectOptions{})
	return body, info.Size, d.explain(name, err)
}

// IsHidden reports whether an error of Get means that the file does not exist, or that the keys
// may not read it. Keys that may only write get the same answer in both cases.
func IsHidden(err error) bool {
	refusal, _ := errors.AsType[minio.ErrorResponse](err)
	return refusal.Code == minio.NoSuchKey || refusal.Code == minio.AccessDenied
}

// Touch creates an empty file, or updates its time.
func (d *Dir) Touch(ctx context.Context, name string) error {
	// Without TLS, the client signs a body in chunks, and then sends an empty one without
	// Content-Length.
	options := minio.PutObjectOptions{SendContentMd5: true, DisableContentSha256: true}
	_, err := d.client.PutObject(ctx, d.bucket, d.prefix+name, strings.NewReader(""), 0, options)
	return d.explain(name, err)
}

// Remove deletes a file if it exists.
func (d *Dir) Remove(ctx context.Context, name string) error {
	err := d.client.RemoveObject(ctx, d.bucket, d.prefix+name, minio.RemoveObjectOptions{})

	// Amazon reports success for a missing object, but not every service does.
	if minio.ToErrorResponse(err).Code == minio.NoSuchKey {
		return nil
	}
	return d.explain(name, err)
}

// Upload is a file that is being written. It becomes visible only if Close is called.
type Upload struct {
	pipe  *pacedPipe
	ended chan struct{}
	err   error // set before ended is closed
}

// Create starts an upload. The caller must call Close or Abort.
func (d *Dir) Create(ctx context.Context, name string) *Upload {
	u := &Upload{pipe: newPacedPipe(), ended: make(chan struct{})}
	// The service verifies each part by its MD5. For Google, the client sends no parts and
	// cannot compute it.
	options := minio.PutObjectOptions{
		PartSize:       partSize,
		SendContentMd5: !s3utils.IsGoogleEndpoint(*d.client.EndpointURL()),
		Progress:       progress{u.pipe},
	}
	go func() {
		defer close(u.ended)
		_, err := d.client.PutObject(ctx, d.bucket, d.prefix+name, u.pipe, -1, options)
		u.err = d.explain(name, err)
		u.pipe.end(cmp.Or(u.err, io.ErrClosedPipe))
	}()
	return u
}

func (u *Upload) Write(p []byte) (int, error) { return u.pipe.Write(p) }

// Close completes the upload, and returns once the service has stored the file.
func (u *Upload) Close() error {
	u.pipe.end(io.EOF)
	<-u.ended
	return u.err
}

// Abort deletes the uploaded parts. It does nothing after Close.
func (u *Upload) Abort() {
	u.pipe.end(errors.New("upload aborted"))
	<-u.ended
}

// advice is what users can do about an error, by its S3 error code.
var advice = map[string]string{
	"NoSuchBucket":                 "create the bucket first",
	"NoSuchKey":                    "'kgs snapshot list' shows the backups",
	"InvalidAccessKeyId":           "check AWS_ACCESS_KEY_ID",
	"SignatureDoesNotMatch":        "check AWS_SECRET_ACCESS_KEY",
	"AuthorizationHeaderMalformed": "check the region",
	"AccessDenied":                 "the access key must be allowed to list, read, write and delete objects there",
	"SlowDown":                     "the service is overloaded; try again later",
	"RequestTimeTooSkewed":         "correct the clock of this machine",
}

// explain adds the location and advice to an error. It returns nil for nil.
func (d *Dir) explain(name string, err error) error {
	if err == nil {
		return nil
	}
	if fix := advice[minio.ToErrorResponse(err).Code]; fix != "" {
		return fmt.Errorf("%s: %w (%s)", d.URL(name), err, fix)
	}
	return fmt.Errorf("%s: %w", d.URL(name), err)
}
