# frozen_string_literal: true

require 'json'
require 'net/http'
require 'openssl'
require 'securerandom'
require 'zlib'

# Calls kgs from Ruby 3. Copy this file into your program. Threads can share one instance.
class Kgs
  # A call that did not succeed. Unless outcome_unknown? is true, the call had no effect.
  class Failure < StandardError
    attr_reader :code # such as "code_redeemed"; empty if no node sent one

    def initialize(message, code, outcome_unknown)
      super(outcome_unknown ? "the outcome is unknown: #{message}" : message)
      @code = code
      @outcome_unknown = outcome_unknown
    end

    def outcome_unknown? = @outcome_unknown
  end

  # What one attempt has shown. kind is :success, :refused, :unknown, or :retry if it had no effect.
  Attempt = Struct.new(:kind, :cause, :body, :headers) do
    def code = body.fetch('code', '')
    def pause = [0.2, headers.fetch('retry-after', 0).to_i].max

    # A refusal with a log index also settles the earlier attempts.
    def settled? = kind == :refused && headers.key?('x-kgs-index')
  end

  NETWORK_ERRORS = [
    IOError, SystemCallError, SocketError, Timeout::Error, OpenSSL::SSL::SSLError, Net::HTTPBadResponse, Zlib::Error
  ].freeze

  NODE_URL = %r{\Ahttps?://}i

  private_constant :Attempt, :NETWORK_ERRORS, :NODE_URL

  # nodes are URLs such as "https://10.0.0.1:8080", and ca_file is the file of a private CA. After timeout
  # seconds, a call starts no further attempt. token is nil if the cluster requires none.
  def initialize(nodes, token:, ca_file: nil, timeout: 15)
    raise ArgumentError, 'want the URLs of nodes, with http:// or https://' if nodes.empty? || !nodes.all?(NODE_URL)

    @nodes = nodes
    @token = token.to_s.strip
    @connection = { ca_file: ca_file, open_timeout: 2, read_timeout: 3, write_timeout: 3 }
    @timeout = timeout
    @current = 0 # the node that answered last
  end

  # Returns new keys, or voucher codes if the key space is redeemable.
  def take(keyspace, count) = post('/v1/keys', keyspace: keyspace, count: count).fetch('keys')

  # Returns the short URL of a new link.
  def create_link(url) = post('/v1/links', url: url).fetch('short_url')

  # Spends one use of a voucher. Repeating the call with the same reference spends no more.
  def redeem(keyspace, code, reference)
    post('/v1/codes/redeem', keyspace: keyspace, code: code, reference: reference.to_s)
    nil
  end

  private

  # Sends a write to one node after another. All attempts share a key, so the write happens once.
  def post(path, fields)
    json = JSON.generate(fields)
    key = SecureRandom.uuid
    deadline = now + @timeout
    unknown = false # an attempt may have taken effect

    @nodes.rotate(@current).cycle.with_index(1) do |node, count|
      attempt = send_once(URI(node + path), json, key)
      if attempt.kind == :success
        @current = @nodes.index(node)
        return attempt.body
      end

      unknown ||= attempt.kind == :unknown
      pause = (count % @nodes.size).zero? ? attempt.pause : 0 # once all nodes were tried
      if attempt.kind == :refused || now + pause >= deadline
        raise Failure.new("#{node}: #{attempt.cause}", attempt.code, unknown && !attempt.settled?)
      end

      sleep(pause)
    end
  end

  def send_once(url, json, key)
    headers = { 'Authorization' => "Bearer #{@token}", 'Content-Type' => 'application/json',
                'Idempotency-Key' => key, 'X-Kgs-Timeout' => '2s' }
    connected = false
    response = Net::HTTP.start(url.hostname, url.port, use_ssl: url.scheme == 'https', **@connection) do |http|
      connected = true
      http.post(url.path, json, headers)
    end
    judge(response)
  rescue *NETWORK_ERRORS => e
    Attempt.new(connected ? :unknown : :retry, e.message, {}, {})
  end

  def judge(response)
    text = String.new(response.body.to_s, encoding: 'UTF-8').scrub
    body = parse(text) if response.key?('X-Kgs-Node') # otherwise a proxy has answered
    Attempt.new(kind_of(response.code.to_i, body), "#{response.code} #{text.strip}", body || {}, response.each.to_h)
  end

  # body is nil unless a node has sent a whole answer.
  def kind_of(status, body)
    case status
    when 200..299 then body ? :success : :unknown
    when 429 then :retry
    when 503 then body ? :retry : :unknown
    when 300..499, 501, 507 then body ? :refused : :retry
    else :unknown
    end
  end

  def parse(text)
    JSON.parse(text)
  rescue JSON::ParserError
    nil
  end

  def now = Process.clock_gettime(Process::CLOCK_MONOTONIC)
end
