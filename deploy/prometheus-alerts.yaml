# Alert rules for Prometheus. They expect the job "kgs" with one instance per node, as in
# prometheus.yaml, and a scrape interval of at most a minute. docs/reference/metrics.md describes the metrics.
# Each alert links to its entry in docs/troubleshooting.md, which says what to do.
# 'kgs status' has a warning with the same name and threshold for most of them.
groups:
  - name: kgs
    rules:
      - alert: KgsNoLeader
        # A ready follower has a leader, even if Prometheus cannot reach it.
        expr: max by (job) (kgs_leading{job="kgs"}) == 0 unless max by (job) (kgs_ready{job="kgs"}) == 1
        for: 15s
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgsnoleader
          summary: The cluster has no leader; redirects work, but all changes wait or fail
          description: >-
            A majority of the voters must run and reach one another on the cluster port. Look at GET /readyz?verbose
            of each node, and start what is down, unless one names another side of the cluster. Nodes that Prometheus cannot reach may still work.
            If all nodes have new addresses, restart one node with the new cluster addresses in --join.
            Only if a majority's disks are permanently lost, continue with the newest survivor: 'kgs help cluster recover'.

      - alert: KgsNotInitialized
        # A node that has lost its disk can wait beside a healthy cluster, so each node counts. It has lost
        # Prometheus' token too, so it reports this one metric to everybody.
        expr: kgs_uninitialized{job="kgs"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgsnotinitialized
          summary: "{{ $labels.instance }} is in an empty cluster, which serves no keys and no links"
          description: >-
            If the cluster has served before, its nodes have started without their data: mount their volumes, or run
            'kgs snapshot restore'. Only if the cluster is new, run 'kgs cluster init'.

      - alert: KgsPausedAfterDowntime
        expr: max by (job) (kgs_paused_since_timestamp_seconds{job="kgs"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgspausedafterdowntime
          summary: The cluster was down since {{ $value | humanizeTimestamp }}, so small key spaces and redemptions wait for an admin
          description: >-
            The downtime was longer than --max-downtime, so the disks may have been put back to a snapshot. After a rollback,
            if any node was not put back, does not answer, or is refused, stop all nodes, and recover the one with the newest data;
            otherwise run 'kgs cluster resume --rolled-back'. If no disk was put back, as after a power cut, run 'kgs cluster resume'.

      - alert: KgsDown
        expr: absent(up{job="kgs"} == 1)
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgsdown
          summary: No node of kgs answers Prometheus
          description: >-
            If links still redirect, only the scrape fails: Prometheus' page of targets says why. Otherwise start
            the nodes; the log of each says why it exited.

      - alert: KgsNodeDown
        # A pod that waits for a machine has no address, and so no series. The last branch finds that, and
        # the second keeps the pod's own alert until the last one fires.
        expr: >-
          up{job="kgs"} == 0
          or last_over_time(up{job="kgs"}[3m]) == 0
            and on (job) count by (job) (up{job="kgs"}) < max by (job) (kgs_voters{job="kgs"})
          or count by (job) (up{job="kgs"}) < max by (job) (kgs_voters{job="kgs"})
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgsnodedown
          summary: '{{ or $labels.instance "A voter that is no target of Prometheus" }} does not answer'
          description: >-
            Start it again; its log says why it exited. Until then, a cluster of three cannot lose another node. If its disk is
            gone, run 'kgs cluster replace ID', and start it with an empty data directory and --join. If a recovery has
            left it behind, first see 'kgs help cluster rejoin'.

      - alert: KgsNodeNotReady
        expr: kgs_ready{job="kgs"} == 0 unless kgs_uninitialized{job="kgs"} == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgsnodenotready
          summary: "{{ $labels.instance }} is running but not ready"
          description: GET /readyz?verbose on it says what it lacks.

      - alert: KgsDiverged
        # The node ends before its next scrape, so the other members report it.
        expr: >-
          max by (job, peer_id) (
            kgs_peer_diverged{job="kgs"}
            or label_replace(max_over_time(kgs_diverged{job="kgs"}[10m]), "peer_id", "$1", "instance", "(.*)")
          ) == 1
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgsdiverged
          summary: "{{ $labels.peer_id }} found that its state differs from the leader's and stopped"
          description: >-
            Copy that node's data directory and log, which are needed to find the cause. If no other node has stopped, run
            'kgs cluster rejoin --data-dir DIR' on its machine, and start it. Otherwise the leader may be the damaged one.

      - alert: KgsOtherSide
        # A side that stops by itself is gone within seconds.
        expr: max by (job) (kgs_other_side{job="kgs"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgsotherside
          summary: A recovery has split the cluster, and both sides run
          description: >-
            Each side lacks the other's links, and can redeem the same codes. 'kgs cluster status' names the other side.
            Stop the nodes of one side, and let them rejoin: 'kgs help cluster rejoin'.

      - alert: KgsOtherCluster
        expr: kgs_other_cluster{job="kgs"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgsothercluster
          summary: "The settings of {{ $labels.instance }} name a node of another cluster"
          description: >-
            Separate clusters can issue the same keys. 'kgs status' at that node names the other cluster. Keep only one,
            as 'kgs help cluster check' describes, or correct initial-cluster or join.

      - alert: KgsTooFewVoters
        # Only the leader counts, because the settings of a read replica always name a voter.
        expr: >-
          max by (job) (
            (kgs_voters{job="kgs"} == 2 or kgs_voters{job="kgs"} == 1 and kgs_expects_voters{job="kgs"} == 1)
            and kgs_leading{job="kgs"} == 1
          )
        for: 10m # longer than most replacements take
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgstoofewvoters
          summary: The cluster has fewer than three voters, so one failure stops all writes
          description: >-
            Add the missing nodes; the log of each says why it does not join. Before you start a node that a recovery
            has left behind, see 'kgs help cluster rejoin'. If you want a single node, name only that node in its
            initial-cluster.

      - alert: KgsLagging
        # Nodes are scraped at different times. So each is compared with what the others had a whole interval earlier.
        expr: >-
          kgs_commit_lag{job="kgs"} > 10000
          or (max by (job) (kgs_applied_index{job="kgs"} offset 1m) - on (job) group_right () kgs_applied_index{job="kgs"}) > 10000
        for: 2m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgslagging
          summary: "{{ $labels.instance }} is at least {{ $value }} log entries behind"
          description: >-
            It catches up by itself after a start or an outage. If the lag does not shrink, compare its disk
            (raft_boltdb_store_logs_seconds) and processor (raft_thread_fsm_saturation_ratio) with the other nodes'.

      - alert: KgsMixedVersions
        expr: count by (job) (group by (job, version) (kgs_build_info{job="kgs"})) > 1
        for: 1h # longer than a rolling upgrade takes
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgsmixedversions
          summary: The nodes run {{ $value }} different versions
          description: Finish the upgrade, one node at a time. 'kgs status' shows the version of each node.

      - alert: KgsDiskLow
        expr: kgs_disk_free_bytes{job="kgs"} < 8 * kgs_disk_reserve_bytes{job="kgs"}
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgsdisklow
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B left on its disk"
          description: Make the volume larger, or find what else fills it. Below kgs_disk_reserve_bytes the node cannot lead.

      - alert: KgsDiskDamaged
        expr: kgs_disk_damaged{job="kgs"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgsdiskdamaged
          summary: "{{ $labels.instance }} could not read a file of its state"
          description: Do not just restart it, because it may not start again. Check its disk, save a backup, and do what 'kgs status' says.

      - alert: KgsErasureOverdue
        expr: kgs_erasure_overdue{job="kgs"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgserasureoverdue
          summary: "{{ $labels.instance }} still has the text of links that were deleted or edited over nine days ago"
          description: "'kgs status' says what stops the erasure."

      - alert: KgsDiskFull
        expr: kgs_disk_full{job="kgs"} == 1
        for: 15s
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgsdiskfull
          summary: The disk of {{ $labels.instance }} is full
          description: >-
            Free space now: if the disks of a majority are full, all changes fail. The node resumes once there is
            space, without a restart.

      - alert: KgsLogStalled
        expr: kgs_log_stalled{job="kgs"} == 1
        for: 15s
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgslogstalled
          summary: The disk of {{ $labels.instance }} hangs or fails
          description: Look at the kernel's log and the volume. The node cannot lead until its writes succeed again; replace the disk if they do not.

      - alert: KgsLogSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(raft_boltdb_store_logs_seconds_bucket{job="kgs"}[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgslogslow
          summary: A write to the log of {{ $labels.instance }} takes {{ $value | humanizeDuration }}
          description: Each change waits for it. Find what else uses the disk, or give the data directory a faster one.

      - alert: KgsClockWrong
        expr: abs(kgs_clock_ahead_seconds{job="kgs"}) > 30
        for: 1m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgsclockwrong
          summary: The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} from that of most nodes
          description: Correct it, preferably with NTP. Beyond a minute the node is not ready and cannot lead.

      - alert: KgsClusterClockAhead
        expr: max by (job) (kgs_cluster_clock_ahead_seconds{job="kgs"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgsclusterclockahead
          summary: The replicated clock is {{ $value | humanizeDuration }} ahead of the nodes'
          description: >-
            Links and tokens expire by it. Correct the nodes' clocks, then run
            'kgs cluster clock --set'.

      - alert: KgsKeysLow
        # Every node reports every key space, so the alerts about them drop the instance.
        expr: >-
          min by (job, keyspace) (kgs_keys_free_ratio{job="kgs"} <= 0.25 unless kgs_keyspace_grows{job="kgs"} == 1)
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgskeyslow
          summary: The key space {{ $labels.keyspace }} has {{ $value | humanizePercentage }} of its keys left
          description: >-
            'kgs keyspace stats NAME' shows how long they will last. Plan for a key space with longer keys, or let this
            one grow: 'kgs keyspace update NAME --grow=true'. A recovery burns keys, so do not wait for the last ones.
            {{- with printf "max(kgs_keys_returned{job='%s', keyspace='%s'}) > 0" $labels.job $labels.keyspace | query }}
            {{ . | first | value | printf "%.0f" }} returned keys come back
            {{- with printf "max(kgs_keys_returned_wait_seconds{job='%s', keyspace='%s'})" $labels.job $labels.keyspace | query }}
            within {{ . | first | value | humanizeDuration }}{{ end }}.{{ end }}

      - alert: KgsKeysNearlyExhausted
        # A large first take makes the forecast of a new key space far too short. So the forecast counts only after a
        # day of use (the consumed keys divided by their rate), and not while it grows by over a tenth a day.
        expr: >-
          group by (job, keyspace) (
            (
              kgs_keys_exhaustion_seconds{job="kgs"} < 30 * 86400
              unless (kgs_keys_size - kgs_keys_left - kgs_keys_burned - kgs_keys_excluded)
                / (kgs_keys_left / kgs_keys_exhaustion_seconds) < 86400
              unless kgs_keys_exhaustion_seconds > 1.1 * kgs_keys_exhaustion_seconds offset 1d
              or kgs_keys_free_ratio{job="kgs"} < 0.1
            )
            unless kgs_keyspace_grows{job="kgs"} == 1
          )
        for: 1h
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgskeysnearlyexhausted
          summary: The key space {{ $labels.keyspace }} is running out of keys
          description: >-
            At kgs_keys_free_ratio 0 no more keys are handed out. Have callers return what they do not use, move them to a
            key space with longer keys, or let this one grow: kgs keyspace update NAME --grow=true; kgs keyspace stats NAME
            says if it cannot grow.
            {{- with printf "max(kgs_keys_returned{job='%s', keyspace='%s'}) > 0" $labels.job $labels.keyspace | query }}
            {{ . | first | value | printf "%.0f" }} returned keys come back
            {{- with printf "max(kgs_keys_returned_wait_seconds{job='%s', keyspace='%s'})" $labels.job $labels.keyspace | query }}
            within {{ . | first | value | humanizeDuration }}{{ end }}.{{ end }}

      - alert: KgsKeysGetLonger
        # The same condition, for key spaces that grow.
        expr: >-
          group by (job, keyspace) (
            (
              kgs_keys_exhaustion_seconds{job="kgs"} < 30 * 86400
              unless (kgs_keys_size - kgs_keys_left - kgs_keys_burned - kgs_keys_excluded)
                / (kgs_keys_left / kgs_keys_exhaustion_seconds) < 86400
              unless kgs_keys_exhaustion_seconds > 1.1 * kgs_keys_exhaustion_seconds offset 1d
              or kgs_keys_free_ratio{job="kgs"} < 0.1
            )
            and kgs_keyspace_grows{job="kgs"} == 1
          )
        for: 1h
        labels: {severity: info}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgskeysgetlonger
          summary: Keys of {{ $labels.keyspace }} will soon be one character longer
          description: >-
            When all keys are used the key space continues with longer ones. Make sure that the programs that store or
            show keys have room for them.

      - alert: KgsRedemptionsLost
        expr: max by (job, keyspace) (kgs_redemptions_lost{job="kgs"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgsredemptionslost
          summary: No code of {{ $labels.keyspace }} can be redeemed
          description: >-
            A recovery, a restore or the rejoin of a node that has served apart may have lost redemptions. Stop your shop,
            and do the steps that 'kgs status' lists, in their order.

      - alert: KgsKeyspaceSuspended
        expr: max by (job, keyspace) (kgs_keyspace_suspended{job="kgs"} unless kgs_keyspace_retired{job="kgs"} == 1) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgskeyspacesuspended
          summary: The key space {{ $labels.keyspace }} is suspended, and issues no keys
          description: >-
            A disaster may have lost the record of issued keys. Do the steps that 'kgs status' lists, in their order.

      - alert: KgsBufferEmpty
        # An idle key space has a target of 0. A busy one may be empty at a scrape, but issues keys.
        expr: >-
          kgs_keys_buffered{job="kgs"} == 0
          and (kgs_buffer_target_keys{job="kgs"} > 0 or kgs_keys_free_ratio{job="kgs"} == 0)
          and on (job, instance) kgs_leading{job="kgs"} == 1
          unless rate(kgs_keys_handed_out_total{job="kgs"}[3m]) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgsbufferempty
          summary: The leader {{ $labels.instance }} has no keys of {{ $labels.keyspace }} ready
          description: Its log says why no keys are leased; a full disk and an exhausted key space are the usual reasons.

      - alert: KgsKeysLost
        expr: max by (job, keyspace) (delta((kgs_keys_lost_total{job="kgs"} - kgs_keys_regained_total{job="kgs"})[1h:1m])) > 0
        labels: {severity: info}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgskeyslost
          summary: Up to {{ $value | humanize }} keys of {{ $labels.keyspace }} were lost with a leader's memory
          description: >-
            A leader crashed, or lost leadership while it was running: see kgs_leadership_lost_total. No key is issued twice.
            Stop nodes with SIGTERM and give them time; if it happens often, lower --buffer-max.

      - alert: KgsBackupOld
        expr: >-
          max by (job) (
            time() - kgs_backup_last_success_seconds{job="kgs"} > (
              kgs_backup_interval_seconds + clamp_min(kgs_backup_interval_seconds, 900)
            )
          )
        for: 1h # the metric is 0 until the first backup is complete
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgsbackupold
          summary: A scheduled backup is overdue
          description: >-
            'kgs status' names the nodes. The log line 'scheduled backup failed' says why. Without that line, the
            --backup-dir may hang.

      - alert: KgsBackupsFail
        expr: increase(kgs_backup_failures_total{job="kgs"}[1h]) > 2.5 # three attempts, ten minutes apart
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgsbackupsfail
          summary: "{{ $labels.instance }} cannot write its backups, or delete old ones"
          description: Its log says why, under the name backup. A full disk and missing rights in a bucket are the usual reasons.

      - alert: KgsCertificateEnds
        # A certificate with a short lifetime is due later.
        expr: >-
          kgs_tls_certificate_expiry_seconds{job="kgs"} - time() < 14 * 86400
          unless kgs_tls_certificate_renewal_timestamp_seconds{job="kgs"} > time()
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgscertificateends
          summary: "The certificate of {{ $labels.instance }} ({{ $labels.port }}) expires in {{ $value | humanizeDuration }}"
          description: >-
            Put new files in place of the old ones: a node reads them within ten seconds, or at SIGHUP. Under systemd,
            restart it. New connections fail once the certificate has expired.

      - alert: KgsCertificateOrderFails
        expr: max by (name, cause) (kgs_acme_certificate_state{job="kgs", cause!=""})
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgscertificateorderfails
          summary: "The cluster cannot get a certificate for {{ $labels.name }}: {{ $labels.cause }}"
          description: >-
            `kgs domains list` shows the answer of the CA. Usually the name's DNS record is wrong, or ports 80 and 443 are
            closed. Correct that, and run `kgs domains retry`.

      - alert: KgsCertificateExpired
        expr: max by (name) (kgs_acme_certificate_state{job="kgs", state="expired"})
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgscertificateexpired
          summary: "The certificate of {{ $labels.name }} has expired"
          description: Browsers refuse its links. `kgs domains list` shows why the renewal fails. Renewals also need a leader.

      - alert: KgsNodeOpen
        # A new node learns that the cluster requires tokens before it is ready, and lets nobody in until then.
        expr: >-
          kgs_tokens_required{job="kgs"} == 0
          and kgs_ready == 1
          and (kgs_http_exposed == 1 or kgs_tokens_required and on (job) kgs_tokens_required == 1)
        for: 15m # longer than a rolling restart takes
        labels: {severity: critical}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgsnodeopen
          summary: Everybody who reaches {{ $labels.instance }} is an admin
          description: Restart it with --auth on. Then look for tokens that you do not know in 'kgs token list'.

      - alert: KgsTokenEnds
        expr: max by (job) (kgs_tokens_ending{job="kgs"} and kgs_ready == 1) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgstokenends
          summary: A token expires within a week, or has just expired
          description: >-
            'kgs status' names it to an admin. Give its program a new token with the same name, role and limits, and revoke the old one.

      - alert: KgsSettingWrong
        expr: kgs_setting_wrong{job="kgs"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgssettingwrong
          summary: A setting of {{ $labels.instance }} is wrong or not in effect
          description: Its log names the setting, and so does 'kgs status' for an admin. The node may fail at its next start.

      - alert: KgsLinesDropped
        expr: increase(kgs_stderr_dropped_lines_total{job="kgs"}[15m]) > 0
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgslinesdropped
          summary: Lines of the log of {{ $labels.instance }} are lost
          description: They may include lines of the audit log. Check the program or the disk that receives the log.

      - alert: KgsLeaderChanges
        expr: max by (job) (increase(kgs_leader_changes_total{job="kgs"}[1h])) > 5 or sum by (job) (increase(kgs_leadership_lost_total{job="kgs"}[1h])) > 5
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgsleaderchanges
          summary: "{{ $value | humanize }} changes of leadership in an hour"
          description: >-
            kgs_leadership_lost_total and kgs_delays_total show the reasons.
            Look for a slow disk (raft_boltdb_store_logs_seconds), a starved processor or a lossy network
            (raft_replication_heartbeat_seconds). A larger --heartbeat and --election tolerate longer delays.

      - alert: KgsPeerCallsFail
        # A follower calls a silent voter only every second or two.
        expr: >-
          sum by (job, instance, peer) (rate(kgs_rpc_failures_total{job="kgs"}[5m])) > 0.2
          or max by (job, instance, peer) (kgs_peer_port_closed{job="kgs"}) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgspeercallsfail
          summary: "{{ $labels.instance }} cannot reach {{ $labels.peer }}"
          description: Check that {{ $labels.peer }} runs and that its cluster port can be reached from {{ $labels.instance }}.

      - alert: KgsErrors
        expr: >-
          sum by (job) (rate(kgs_http_requests_total{job="kgs", route!~"/readyz.*", class="5xx"}[5m]))
          / sum by (job) (rate(kgs_http_requests_total{job="kgs", route!~"/readyz.*"}[5m])) > 0.01
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgserrors
          summary: "{{ $value | humanizePercentage }} of all requests fail"
          description: kgs_http_problems_total says with which code; 'internal' is logged with its cause.

      - alert: KgsVisitsLost
        expr: increase(kgs_visits_lost_total{job="kgs"}[15m]) > 0
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgsvisitslost
          summary: "{{ $labels.instance }} has not counted some visits"
          description: The cluster took no writes for longer than the node could keep them in memory. The node's log has the cause.

      - alert: KgsWebhookPaused
        # Only ready nodes count for webhooks: one that is cut off misses new events, and never sees old ones delivered.
        expr: max by (job, webhook) (kgs_webhook_paused{job="kgs"} and on (job, instance) kgs_ready{job="kgs"} == 1) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgswebhookpaused
          summary: "Webhook {{ $labels.webhook }} is paused"
          description: Its events wait. 'kgs webhooks get' shows who has paused it. Run 'kgs webhooks resume', or delete it.

      - alert: KgsWebhookFails
        expr: >-
          group by (job, webhook) (
            kgs_webhook_failures{job="kgs"} > 0
            and kgs_webhook_paused{job="kgs"} == 0
            and on (job, instance) kgs_ready{job="kgs"} == 1
          )
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgswebhookfails
          summary: "Webhook {{ $labels.webhook }} cannot deliver its events"
          description: Repair the receiver; 'kgs webhooks get' shows the error. 'kgs webhooks resume' then retries at once.

      - alert: KgsWebhookBehind
        expr: max by (job, webhook) (kgs_webhook_backlog_age_seconds{job="kgs"} and on (job, instance) kgs_ready{job="kgs"} == 1) > 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgswebhookbehind
          summary: "Webhook {{ $labels.webhook }} is {{ $value | humanizeDuration }} behind"
          description: >-
            'kgs webhooks get' shows whether it is paused or fails, and why. If the receiver is only slow,
            raise the webhook's --batch-size.

      - alert: KgsWebhookDropsEvents
        # The largest count is the newest, so a node that lags neither hides a loss nor repeats it.
        expr: delta(max by (job, webhook) (kgs_webhook_dropped_events_total{job="kgs"})[15m:1m]) > 0
        labels: {severity: warning}
        annotations:
          runbook_url: https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md#kgswebhookdropsevents
          summary: "Webhook {{ $labels.webhook }} has lost events"
          description: Its backlog is full, an admin discarded it, or the receiver answers 413. Repair the receiver, which is told of the gap, or delete the webhook.
