<?php

// Calls kgs from PHP 8. Copy this file into your program.

declare(strict_types=1);

/** A call that did not succeed. If outcomeUnknown is false, the call had no effect. */
final class KgsFailure extends RuntimeException
{
    /** @param string $errorCode such as "code_redeemed"; empty if no node sent one */
    public function __construct(string $message, public string $errorCode, public bool $outcomeUnknown)
    {
        parent::__construct(($outcomeUnknown ? 'the outcome is unknown: ' : '') . $message);
    }
}

final class Kgs
{
    private const SILENT = '/kgs-silent-'; // begins the name of a file whose time says when a node gave no answer
    private int $current; // the node that answered last

    /**
     * @param list<string> $nodes URLs such as "https://10.0.0.1:8080"
     * @param ?string $token null if the cluster requires none
     * @param ?string $ca the file of a private CA
     * @param float $timeout the seconds after which a call starts no further attempt
     */
    public function __construct(
        private array $nodes,
        private ?string $token,
        private ?string $ca = null,
        private float $timeout = 15
    ) {
        if ($nodes === [] || preg_grep('#^https?://#i', $nodes, PREG_GREP_INVERT)) {
            throw new InvalidArgumentException('want the URLs of nodes, with http:// or https://');
        }

        // Each web request makes a new object. Without the files, many would wait for the same frozen node.
        $isAwake = fn ($url) => (int) @filemtime(sys_get_temp_dir() . self::SILENT . sha1($url)) < time() - 60;
        $this->current = array_rand(array_filter($nodes, $isAwake) ?: $nodes);
    }

    /** @return list<string> new keys, or voucher codes if the key space is redeemable */
    public function take(string $keyspace, int $count): array
    {
        return $this->post('/v1/keys', ['keyspace' => $keyspace, 'count' => $count])['keys'];
    }

    /** Returns the short URL of a new link. */
    public function createLink(string $url): string
    {
        return $this->post('/v1/links', ['url' => $url])['short_url'];
    }

    /** Spends one use of a voucher. Repeating the call with the same reference spends no more. */
    public function redeem(string $keyspace, string $code, string $reference): void
    {
        $this->post('/v1/codes/redeem', ['keyspace' => $keyspace, 'code' => $code, 'reference' => $reference]);
    }

    /** Sends a write to one node after another. All attempts share a key, so the write happens once. */
    private function post(string $path, array $fields): array
    {
        $json = json_encode($fields, JSON_THROW_ON_ERROR);
        $key = bin2hex(random_bytes(16));
        $deadline = hrtime(true) / 1e9 + $this->timeout;
        $unknown = false; // an attempt may have taken effect

        for ($attempt = 1, $node = $this->current;; $attempt++, $node = ($node + 1) % count($this->nodes)) {
            [$connected, $status, $headers, $text] = $this->send($this->nodes[$node], $path, $json, $key);
            $body = json_decode($text, true);
            $fromNode = isset($headers['x-kgs-node']) && is_array($body); // not a proxy's page, and not cut off
            if ($fromNode && intdiv($status, 100) === 2) {
                $this->current = $node;
                return $body;
            }

            $cause = trim(($status ?: '') . " $text");
            $code = $fromNode ? $body['code'] ?? '' : '';
            $pause = 0.2;
            if ($status === 429 || $status === 503 && $code !== '') {
                $pause = max($pause, (int) ($headers['retry-after'] ?? 0));
            } elseif ($status < 300 || $status >= 500 && $status !== 501 && $status !== 507) {
                $unknown = $unknown || $connected;
            } elseif ($fromNode) { // a refusal with a log index also settles the earlier attempts
                throw new KgsFailure($cause, $code, $unknown && !isset($headers['x-kgs-index']));
            }

            $pause = $attempt % count($this->nodes) === 0 ? $pause : 0; // once all nodes were tried
            if (hrtime(true) / 1e9 + $pause >= $deadline) {
                throw new KgsFailure("{$this->nodes[$node]}: $cause", $code, $unknown);
            }
            usleep((int) ($pause * 1e6));
        }
    }

    /**
     * Makes one attempt. Without an answer, the status is 0, and the text says why.
     *
     * @return array{bool, int, array<string, string>, string} whether it connected, status, headers and text
     */
    private function send(string $url, string $path, string $json, string $key): array
    {
        $connected = false;
        $context = stream_context_create([
            'ssl' => $this->ca === null ? [] : ['cafile' => $this->ca],
            'http' => [
                'method' => 'POST',
                'header' => [
                    'Authorization: Bearer ' . trim($this->token ?? ''),
                    'Content-Type: application/json',
                    "Idempotency-Key: $key",
                    'X-Kgs-Timeout: 2s',
                ],
                'user_agent' => 'kgs-php', // some firewalls refuse a request without one
                'content' => $json,
                'timeout' => 3,
                'follow_location' => 0,
                'ignore_errors' => true,
            ],
        ], ['notification' => function (int $event) use (&$connected): void {
            $connected = $connected || $event === STREAM_NOTIFY_CONNECT;
        }]);

        // PHP reports a network error as several warnings, of which the first names the cause.
        $warning = null;
        set_error_handler(function (int $level, string $message) use (&$warning): void {
            $warning ??= $message;
        });
        try {
            $stream = fopen($url . $path, 'r', false, $context);
            $text = $stream ? (string) stream_get_contents($stream) : '';
        } finally {
            restore_error_handler();
        }

        $lines = $stream ? stream_get_meta_data($stream)['wrapper_data'] : [];
        if (!preg_match('#^HTTP/\S+ (\d+)#', $lines[0] ?? '', $statusLine)) {
            @touch(sys_get_temp_dir() . self::SILENT . sha1($url));
            return [$connected, 0, [], $warning ?? 'no answer'];
        }

        $headers = [];
        foreach (array_slice($lines, 1) as $line) {
            [$name, $value] = explode(':', $line, 2) + ['', ''];
            $headers[strtolower($name)] = trim($value);
        }
        return [true, (int) $statusLine[1], $headers, $text];
    }
}
