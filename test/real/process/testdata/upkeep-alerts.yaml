# Cases for 'promtool test rules' about backups, tokens and settings, in which seconds do not matter.
rule_files: [../../../../deploy/prometheus-alerts.yaml]
evaluation_interval: 1m
tests:
  - name: one failed backup is no alert, but a series of them is
    interval: 10m
    input_series:
      - {series: 'kgs_backup_failures_total{job="kgs", instance="n1"}', values: 0 0 0 1 1 1 1}
      - {series: 'kgs_backup_failures_total{job="kgs", instance="n2"}', values: 0 0 0 1 2 3 4}
    promql_expr_test:
      - expr: group by (instance) (ALERTS{alertname="KgsBackupsFail", alertstate="firing"})
        eval_time: 1h
        exp_samples: [{labels: '{instance="n2"}', value: 1}]

  - name: an hourly backup hangs
    interval: 1m
    input_series:
      - {series: 'kgs_backup_last_success_seconds{job="kgs", instance="n1"}', values: -7000+0x70}
      - {series: 'kgs_backup_interval_seconds{job="kgs", instance="n1"}', values: 3600x70}
    promql_expr_test:
      - expr: group by (job) (ALERTS{alertname="KgsBackupOld", alertstate="firing"})
        eval_time: 62m
        exp_samples: []
      - expr: group by (job) (ALERTS{alertname="KgsBackupOld", alertstate="firing"})
        eval_time: 65m
        exp_samples: [{labels: '{job="kgs"}', value: 1}]

  - name: one node requires no tokens, a token ends, a setting is wrong, and lines are dropped
    interval: 1m
    input_series:
      - {series: 'kgs_ready{job="kgs", instance="n1"}', values: 1x20}
      - {series: 'kgs_ready{job="kgs", instance="n2"}', values: 1x20}
      - {series: 'kgs_tokens_required{job="kgs", instance="n1"}', values: 1x20}
      - {series: 'kgs_tokens_required{job="kgs", instance="n2"}', values: 0+0x20}
      - {series: 'kgs_tokens_ending{job="kgs", instance="n1"}', values: 1x20}
      - {series: 'kgs_setting_wrong{job="kgs", instance="n1"}', values: 1x20}
      - {series: 'kgs_stderr_dropped_lines_total{job="kgs", instance="n1"}', values: 7x20}
      - {series: 'kgs_stderr_dropped_lines_total{job="kgs", instance="n2"}', values: 0x9 3x10}
    promql_expr_test:
      - expr: group by (instance) (ALERTS{alertname="KgsLinesDropped", alertstate="firing"})
        eval_time: 16m
        exp_samples: [{labels: '{instance="n2"}', value: 1}]
      - expr: group by (instance) (ALERTS{alertname="KgsNodeOpen", alertstate="firing"})
        eval_time: 16m
        exp_samples: [{labels: '{instance="n2"}', value: 1}]
      - expr: group by (job) (ALERTS{alertname="KgsTokenEnds", alertstate="firing"})
        eval_time: 16m
        exp_samples: [{labels: '{job="kgs"}', value: 1}]
      - expr: group by (instance) (ALERTS{alertname="KgsSettingWrong", alertstate="firing"})
        eval_time: 16m
        exp_samples: [{labels: '{instance="n1"}', value: 1}]

  - name: no node requires tokens, and strangers can reach one
    interval: 1m
    input_series:
      - {series: 'kgs_ready{job="kgs", instance="n1"}', values: 1x20}
      - {series: 'kgs_ready{job="kgs", instance="n2"}', values: 1x20}
      - {series: 'kgs_tokens_required{job="kgs", instance="n1"}', values: 0+0x20}
      - {series: 'kgs_tokens_required{job="kgs", instance="n2"}', values: 0+0x20}
      - {series: 'kgs_http_exposed{job="kgs", instance="n1"}', values: 1x20}
    promql_expr_test:
      - expr: group by (instance) (ALERTS{alertname="KgsNodeOpen", alertstate="firing"})
        eval_time: 16m
        exp_samples: [{labels: '{instance="n1"}', value: 1}]
