import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLHandshakeException;
import javax.net.ssl.TrustManagerFactory;

/** Calls kgs from Java 17. Copy this file into your program. Threads can share one instance. */
public final class Kgs {
  /** A call that did not succeed. If outcomeUnknown is false, the call had no effect. */
  @SuppressWarnings("serial")
  public static final class Failure extends Exception {
    public final String code; // such as "code_redeemed"; empty if no node sent one
    public final boolean outcomeUnknown;

    Failure(String message, String code, boolean outcomeUnknown) {
      super((outcomeUnknown ? "the outcome is unknown: " : "") + message);
      this.code = code;
      this.outcomeUnknown = outcomeUnknown;
    }
  }

  private final List<String> nodes;
  private final String token;
  private final Duration timeout; // after which a call starts no further attempt
  private final HttpClient http;
  private volatile int current; // the node that answered last

  /** Takes URLs such as "https://10.0.0.1:8080". The token and the CA's file may be null. */
  public Kgs(List<String> nodes, String token, Path ca, Duration timeout)
      throws IOException, GeneralSecurityException {
    this.nodes = List.copyOf(nodes);
    this.token = token == null ? "" : token.strip();
    this.timeout = timeout;
    // With HTTP/2, Java fails the running calls when a node restarts, and all beyond 250 at once.
    http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1)
        .connectTimeout(Duration.ofSeconds(2))
        .sslContext(ca == null ? SSLContext.getDefault() : trust(ca)).build();
  }

  /** Returns new keys, or voucher codes if the key space is redeemable. */
  public List<String> take(String keyspace, int count) throws Failure, InterruptedException {
    String body = "{\"keyspace\":" + quote(keyspace) + ",\"count\":" + count + "}";
    return List.of(find("\"keys\":\\[\"([^]]*)\"]", post("/v1/keys", body)).split("\",\""));
  }

  /** Returns the short URL of a new link. */
  public String createLink(String url) throws Failure, InterruptedException {
    return find("\"short_url\":\"([^\"]*)", post("/v1/links", "{\"url\":" + quote(url) + "}"));
  }

  /** Spends one use of a voucher. Repeating the call for the same order spends no more. */
  public void redeem(String space, String code, String order) throws Failure, InterruptedException {
    post("/v1/codes/redeem", "{\"keyspace\":" + quote(space) + ",\"code\":" + quote(code)
        + ",\"reference\":" + quote(order) + "}");
  }

  /** Sends a write to one node after another. All attempts share a key, so it happens once. */
  private String post(String path, String json) throws Failure, InterruptedException {
    var request = HttpRequest.newBuilder().POST(HttpRequest.BodyPublishers.ofString(json))
        .header("Authorization", "Bearer " + token).header("Content-Type", "application/json")
        .header("Idempotency-Key", UUID.randomUUID().toString()).header("X-Kgs-Timeout", "2s");
    long deadline = System.nanoTime() + timeout.toNanos();
    boolean unknown = false; // an attempt may have taken effect

    for (int attempt = 1, node = current; ; attempt++, node = (node + 1) % nodes.size()) {
      request.uri(URI.create(nodes.get(node) + path));
      var pending = http.sendAsync(request.build(), HttpResponse.BodyHandlers.ofString());
      String cause;
      String code = "";
      long pauseMillis = 200;
      try {
        HttpResponse<String> answer = pending.get(3, TimeUnit.SECONDS);
        int status = answer.statusCode();
        boolean fromNode = answer.headers().firstValue("X-Kgs-Node").isPresent(); // not a proxy
        if (fromNode && status / 100 == 2) {
          current = node;
          return answer.body();
        }

        cause = status + " " + answer.body().strip();
        code = fromNode ? find("\"code\":\"(\\w+)\"", answer.body()) : "";
        if (status == 429 || status == 503 && !code.isEmpty()) {
          String seconds = find("^(\\d+)$", answer.headers().firstValue("Retry-After").orElse(""));
          pauseMillis = Math.max(pauseMillis, 1000 * Long.parseLong("0" + seconds));
        } else if (status / 100 == 2 || status >= 500 && status != 501 && status != 507) {
          unknown = true;
        } else if (fromNode) { // a refusal with a log index also settles the earlier attempts
          boolean settled = answer.headers().firstValue("X-Kgs-Index").isPresent();
          throw new Failure(cause, code, unknown && !settled);
        }
      } catch (ExecutionException | TimeoutException e) {
        Throwable error = e.getCause() == null ? e : e.getCause();
        cause = error.toString();
        unknown |= !(error instanceof ConnectException || error instanceof SSLHandshakeException
            || error instanceof HttpConnectTimeoutException);
      } finally {
        pending.cancel(true);
      }

      pauseMillis = attempt % nodes.size() == 0 ? pauseMillis : 0; // once all nodes were tried
      if (deadline - System.nanoTime() <= TimeUnit.MILLISECONDS.toNanos(pauseMillis)) {
        throw new Failure(nodes.get(node) + ": " + cause, code, unknown);
      }
      Thread.sleep(pauseMillis);
    }
  }

  /** Trusts every certificate in a PEM file. There are two while a CA is being replaced. */
  private static SSLContext trust(Path ca) throws IOException, GeneralSecurityException {
    KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
    store.load(null, null);
    try (var file = Files.newInputStream(ca)) {
      for (var certificate : CertificateFactory.getInstance("X.509").generateCertificates(file)) {
        store.setCertificateEntry("ca" + store.size(), certificate);
      }
    }
    var managers = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    managers.init(store);
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(null, managers.getTrustManagers(), null);
    return context;
  }

  private static String quote(String text) {
    return '"' + Pattern.compile("[\"\\\\\\p{Cntrl}]").matcher(text)
        .replaceAll(c -> String.format("\\\\u%04x", (int) c.group().charAt(0))) + '"';
  }

  private static String find(String pattern, String text) {
    var match = Pattern.compile(pattern).matcher(text);
    return match.find() ? match.group(1) : "";
  }
}
