package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"path"
	"strings"

	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/bucket"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/settings"
)

// s3Flags select the service for s3:// locations. Its keys have no flags, so that neither ps nor
// 'kgs config print' shows them.
type s3Flags struct{ endpoint, region string }

func (f *s3Flags) register(flags *pflag.FlagSet) {
	flags.StringVar(&f.endpoint, "s3-endpoint", "", "`URL` of the storage service for s3://; the keys come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY (default: AWS_ENDPOINT_URL)")
	flags.StringVar(&f.region, "s3-region", "", "`REGION` of the bucket (default: that of an Amazon endpoint, AWS_REGION, or ask the service)")
}

func isS3(location string) bool { return strings.HasPrefix(location, bucket.Scheme) }

// openDir returns the directory s3://BUCKET/PATH. It sends no request.
func (f *s3Flags) openDir(location string) (*bucket.Dir, error) {
	var faults []error
	env := func(name string) string {
		value, err := settings.Getenv(name)
		faults = append(faults, err)
		return value
	}

	c := bucket.Config{
		Region:        cmp.Or(f.region, env("KGS_S3_REGION")),
		DefaultRegion: cmp.Or(env("AWS_REGION"), env("AWS_DEFAULT_REGION")),
		AccessKey:     env("AWS_ACCESS_KEY_ID"),
		SecretKey:     env("AWS_SECRET_ACCESS_KEY"),
		SessionToken:  env("AWS_SESSION_TOKEN"),
	}

	endpoint, source := f.endpoint, "--s3-endpoint"
	for _, name := range []string{"KGS_S3_ENDPOINT", "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"} {
		if endpoint == "" {
			endpoint, source = env(name), name
		}
	}

	switch u, err := url.Parse(endpoint); {
	case endpoint == "":
		faults = append(faults, errors.New("s3:// needs the URL of the service: set --s3-endpoint, such as https://s3.eu-west-1.amazonaws.com"))
	case err != nil ||
		u.Scheme != "http" && u.Scheme != "https" ||
		u.Host == "" ||
		u.User != nil ||
		u.RequestURI() != "/":
		faults = append(faults, fmt.Errorf("%s %q: want https://HOST or http://HOST, without a bucket or keys", source, settings.WithoutPassword(endpoint)))
	default:
		c.Endpoint = u
	}

	if c.AccessKey == "" || c.SecretKey == "" {
		faults = append(faults, errors.New("s3:// needs keys: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"))
	}
	if err := errors.Join(faults...); err != nil {
		return nil, err
	}
	return bucket.Open(location, c)
}

// openFile splits s3://BUCKET/PATH/NAME into its directory and name.
func (f *s3Flags) openFile(location string) (*bucket.Dir, string, error) {
	parent, name := path.Split(location)
	if name == "" || parent == bucket.Scheme {
		return nil, "", fmt.Errorf("%s has no file name: want s3://BUCKET/NAME", location)
	}
	dir, err := f.openDir(parent)
	return dir, name, err
}

// writeToBucket is writeToFile for a bucket. It completes the upload only after it has verified
// the backup.
func writeToBucket(ctx context.Context, dir *bucket.Dir, name string, write func(io.Writer) error) (fileInfo, error) {
	upload := dir.Create(ctx, name)
	defer upload.Abort()
	return writeToStream(dir.URL(name), upload, write)
}
