# Cases for 'promtool test rules' that depend on the times of scrapes. Prometheus scrapes once a minute, and each node at
# another second: here n2 comes 50 s after n1.
rule_files: [../../../../deploy/prometheus-alerts.yaml]
evaluation_interval: 10s
tests:
  - name: level nodes at 6,000 entries a second
    interval: 10s
    input_series:
      - series: kgs_applied_index{job="kgs", instance="n1"}
        values: 0 _x5 360000 _x5 720000 _x5 1080000 _x5 1440000 _x5 1800000 _x5 2160000
      - series: kgs_applied_index{job="kgs", instance="n2"}
        values: _x5 300000 _x5 660000 _x5 1020000 _x5 1380000 _x5 1740000 _x5 2100000
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertname="KgsLagging"}[6m])', eval_time: 6m, exp_samples: []}

  - name: a node gets no more entries while the others apply 300 a second
    interval: 1m
    input_series:
      - {series: 'kgs_applied_index{job="kgs", instance="n1"}', values: 0+18000x6}
      - {series: 'kgs_applied_index{job="kgs", instance="n2"}', values: 0+0x6}
    promql_expr_test:
      - expr: group by (instance) (ALERTS{alertname="KgsLagging", alertstate="firing"})
        eval_time: 4m
        exp_samples: [{labels: '{instance="n2"}', value: 1}]

  - name: the pod of a dead voter becomes pending, and runs again later
    interval: 1m
    input_series:
      - {series: 'up{job="kgs", instance="n1"}', values: 1x20}
      - {series: 'up{job="kgs", instance="n2"}', values: 1x20}
      - {series: 'up{job="kgs", instance="n3"}', values: 1 0 0 0 stale _x10 1x5}
      - {series: 'kgs_voters{job="kgs", instance="n1"}', values: 3x20}
    promql_expr_test:
      - expr: min_over_time((count(ALERTS{alertname="KgsNodeDown", alertstate="firing"}) or vector(0))[11m:10s])
        eval_time: 14m
        exp_samples: [{labels: '{}', value: 1}]
      - {expr: 'ALERTS{alertname="KgsNodeDown"}', eval_time: 16m, exp_samples: []}

  - name: a node is removed from the cluster and from the targets
    interval: 1m
    input_series:
      - {series: 'up{job="kgs", instance="n1"}', values: 1x10}
      - {series: 'up{job="kgs", instance="n2"}', values: 1 0 stale}
      - {series: 'kgs_voters{job="kgs", instance="n1"}', values: 2 1x9}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertname="KgsNodeDown", alertstate="firing"}[10m])', eval_time: 10m, exp_samples: []}
