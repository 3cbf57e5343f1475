# promtool test rules deploy/prometheus/alerts.test.yml
#
# Each test has a faulty and a healthy node or cluster. Only the faulty one may fire.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - { series: 'up{job="apex-kv",instance="kv1:9001"}', values: 1x30 }
      - { series: 'apex_raft_has_leader{job="apex-kv",instance="kv1:9001"}', values: 0x30 }
      - { series: 'up{job="apex-kv",instance="kv2:9001"}', values: 0x30 }
      - { series: 'up{job="apex-kv",instance="kv3:9001"}', values: 0x30 }
      - { series: 'up{job="apex-kv-healthy",instance="kv1:9001"}', values: 1x30 }
      - { series: 'up{job="apex-kv-healthy",instance="kv2:9001"}', values: 1x30 }
      - { series: 'apex_raft_has_leader{job="apex-kv-healthy",instance="kv1:9001"}', values: 1x30 }
      - { series: 'apex_raft_has_leader{job="apex-kv-healthy",instance="kv2:9001"}', values: 1x30 }
      - { series: 'up{job="apex-kv-healthy",instance="kv3:9001"}', values: 0x30 }
    alert_rule_test:
      - { alertname: ApexQuorumLost, eval_time: 0m, exp_alerts: [] }
      - alertname: ApexQuorumLost
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: "critical", job: "apex-kv" }
            exp_annotations:
              summary: >-
                No majority of apex-kv has a leader, so the cluster serves no requests.
              remedy: >-
                Run kv status: it names the missing nodes. Start them on their original directories.
                Do not empty any directory.

  - interval: 1m
    input_series:
      - {
          series: 'apex_state_hash_mismatch_total{job="apex-kv",instance="kv1:9001"}',
          values: 0 0 1x28,
        }
      - {
          series: 'apex_state_hash_mismatch_total{job="apex-kv",instance="kv2:9001"}',
          values: 0x30,
        }
    alert_rule_test:
      - { alertname: ApexStateDiverged, eval_time: 0m, exp_alerts: [] }
      - alertname: ApexStateDiverged
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: "critical", job: "apex-kv", instance: "kv1:9001" }
            exp_annotations:
              summary: >-
                The state of kv1:9001 differed from that of other nodes.
              remedy: >-
                A node in the minority rebuilds its state by itself. Test that machine's memory. If
                kv status reports no majority, keep all data directories and report a bug.

  - interval: 1m
    input_series:
      - { series: 'apex_store_set_back_total{job="apex-kv",instance="kv1:9001"}', values: _ _ 1x70 }
      - { series: 'apex_store_set_back_total{job="apex-kv",instance="kv2:9001"}', values: 0x72 }
    alert_rule_test:
      - { alertname: ApexStoreSetBack, eval_time: 0m, exp_alerts: [] }
      - { alertname: ApexStoreSetBack, eval_time: 70m, exp_alerts: [] }
      - alertname: ApexStoreSetBack
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "apex-kv", instance: "kv1:9001" }
            exp_annotations:
              summary: >-
                kv1:9001 found that a node's data directory is an older copy.
              remedy: >-
                Look for store.set-back in its log, which names the node. Stop no other node until
                all are ready, and find out who put the volume back.

  - interval: 1m
    input_series:
      - { series: 'up{job="apex-kv",instance="kv1:9001"}', values: 0x30 }
      - { series: 'up{job="apex-kv",instance="kv2:9001"}', values: 1x30 }
    alert_rule_test:
      - { alertname: ApexNodeDown, eval_time: 0m, exp_alerts: [] }
      - alertname: ApexNodeDown
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "apex-kv", instance: "kv1:9001" }
            exp_annotations:
              summary: >-
                kv1:9001 does not answer.
              remedy: >-
                Read its last log line with journalctl -u apex-kv, fix the cause and start it. If
                its disk is lost, replace the node.

  - interval: 1m
    input_series:
      - { series: 'apex_ready{job="apex-kv",instance="kv1:9001"}', values: 0x30 }
      - { series: 'apex_ready{job="apex-kv",instance="kv2:9001"}', values: 0 0 1x28 }
    alert_rule_test:
      - { alertname: ApexNodeNotReady, eval_time: 0m, exp_alerts: [] }
      - alertname: ApexNodeNotReady
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "apex-kv", instance: "kv1:9001" }
            exp_annotations:
              summary: >-
                kv1:9001 runs but is not ready.
              remedy: >-
                Run kv status: it names the failed check. Stop no other node until this one is
                ready.

  - interval: 1m
    input_series:
      - { series: 'apex_peer_link_up{job="apex-kv",instance="kv1:9001",peer="3"}', values: 0x30 }
      - { series: 'apex_peer_link_up{job="apex-kv",instance="kv2:9001",peer="3"}', values: 1x30 }
    alert_rule_test:
      - { alertname: ApexPeerUnreachable, eval_time: 0m, exp_alerts: [] }
      - alertname: ApexPeerUnreachable
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "apex-kv", instance: "kv1:9001", peer: "3" }
            exp_annotations:
              summary: >-
                kv1:9001 cannot connect to node 3.
              remedy: >-
                If that node runs, check its name in APEX_PEERS, its APEX_LISTEN and the firewall.

  - interval: 1m
    input_series:
      - {
          series: 'apex_raft_leader_changes_total{job="apex-kv",instance="kv1:9001"}',
          values: 0+1x30,
        }
      - {
          series: 'apex_raft_leader_changes_total{job="apex-kv-healthy",instance="kv1:9001"}',
          values: 0 1 2 3x27,
        }
    alert_rule_test:
      - { alertname: ApexFrequentElections, eval_time: 0m, exp_alerts: [] }
      - alertname: ApexFrequentElections
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "apex-kv" }
            exp_annotations:
              summary: >-
                The leader of apex-kv changed more than five times in 15 minutes.
              remedy: >-
                Look for slow disks, CPU limits, swapping and packet loss. On slow links, avoid
                values of several megabytes.

  - interval: 1m
    input_series:
      - {
          series: 'apex_peer_replication_lag_entries{job="apex-kv",instance="kv1:9001",peer="3"}',
          values: 20000x30,
        }
      - {
          series: 'apex_peer_replication_lag_entries{job="apex-kv",instance="kv2:9001",peer="3"}',
          values: 50x30,
        }
    alert_rule_test:
      - { alertname: ApexFollowerBehind, eval_time: 0m, exp_alerts: [] }
      - alertname: ApexFollowerBehind
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "apex-kv", instance: "kv1:9001", peer: "3" }
            exp_annotations:
              summary: >-
                Node 3 of apex-kv lacks more than 10,000 committed entries.
              remedy: >-
                Check that node's disk and network. It catches up by itself once they are fast
                enough.

  - interval: 1m
    input_series:
      - { series: 'apex_store_fill_ratio{job="apex-kv",group="0"}', values: 0.85x30 }
      - { series: 'apex_store_fill_ratio{job="apex-kv-healthy",group="0"}', values: 0.75x30 }
    alert_rule_test:
      - { alertname: ApexQuotaNearlyFull, eval_time: 0m, exp_alerts: [] }
      - alertname: ApexQuotaNearlyFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "apex-kv" }
            exp_annotations:
              summary: >-
                apex-kv is over 80 % full of data that it cannot evict.
              remedy: >-
                Delete keys, or check memory and disk and then run kv config set quota or maxmemory.
                At 100 %, writes that add data fail.

  # The bytes count only on a node that has no fill and does not evict.
  - interval: 1m
    input_series:
      - { series: 'apex_groups{job="old",instance="a"}', values: 3x9 }
      - { series: 'apex_store_bytes{job="old",instance="a"}', values: 90x9 }
      - { series: 'apex_store_quota_bytes{job="old",instance="a"}', values: 100x9 }
      - { series: 'apex_group_bytes{job="old",instance="a",group="1"}', values: 90x9 }
      - { series: 'apex_groups_quota_bytes{job="old",instance="a"}', values: 100x9 }
      - { series: 'apex_groups{job="old-cache",instance="a"}', values: 3x9 }
      - { series: 'apex_store_bytes{job="old-cache",instance="a"}', values: 90x9 }
      - { series: 'apex_store_quota_bytes{job="old-cache",instance="a"}', values: 100x9 }
      - { series: 'apex_group_bytes{job="old-cache",instance="a",group="1"}', values: 90x9 }
      - { series: 'apex_groups_quota_bytes{job="old-cache",instance="a"}', values: 100x9 }
      - { series: 'apex_evicting_groups{job="old-cache",instance="a"}', values: 1x9 }
      - { series: 'apex_groups{job="new",instance="a"}', values: 3x9 }
      - { series: 'apex_store_bytes{job="new",instance="a"}', values: 90x9 }
      - { series: 'apex_store_quota_bytes{job="new",instance="a"}', values: 100x9 }
      - { series: 'apex_group_bytes{job="new",instance="a",group="1"}', values: 90x9 }
      - { series: 'apex_groups_quota_bytes{job="new",instance="a"}', values: 100x9 }
      - { series: 'apex_store_fill_ratio{job="new",instance="a",group="1"}', values: 0.1x9 }
    alert_rule_test:
      - alertname: ApexQuotaNearlyFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "old" }
            exp_annotations:
              summary: old is over 80 % full of data that it cannot evict.
              remedy: >-
                Delete keys, or check memory and disk and then run kv config set quota or maxmemory.
                At 100 %, writes that add data fail.
      - alertname: ApexGroupNearlyFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "old", group: "1" }
            exp_annotations:
              summary: Group 1 of old is over 80 % full of data that it cannot evict.
              remedy: >-
                If only one group is full, look for a large key or hash tag. Otherwise add nodes or
                memory, and then run kv config set quota or maxmemory.

  - interval: 1m
    input_series:
      - { series: 'apex_writes_refused{job="apex-kv",reason="disk"}', values: 0x9 1x20 }
      - { series: 'apex_writes_refused{job="standby",reason="following"}', values: 1x30 }
    alert_rule_test:
      - { alertname: ApexWritesRefused, eval_time: 6m, exp_alerts: [] }
      - alertname: ApexWritesRefused
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "apex-kv", reason: "disk" }
            exp_annotations:
              summary: apex-kv refuses writes, for the reason disk.
              remedy: >-
                Run kv status for the cause. Free quota or disk space, or finish the restore or the move.

  - interval: 1m
    input_series:
      - { series: 'apex_store_fill_ratio{job="apex-kv",group="0"}', values: 0.1x9 1x20 }
      - { series: 'apex_exhausted_groups{job="apex-kv",instance="kv1:9001"}', values: 0x9 1x20 }
    alert_rule_test:
      - { alertname: ApexQuotaNearlyFull, eval_time: 6m, exp_alerts: [] }
      - { alertname: ApexNothingToEvict, eval_time: 6m, exp_alerts: [] }
      - alertname: ApexNothingToEvict
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "apex-kv" }
            exp_annotations:
              summary: >-
                apex-kv is full, and has no key left that may be evicted.
              remedy: >-
                Delete keys, widen the scope of eviction, or raise maxmemory. Writes that add data
                fail.

  - interval: 1m
    input_series:
      - { series: 'apex_disk_free_bytes{job="apex-kv",instance="kv1:9001"}', values: 2000000000x30 }
      - { series: 'apex_disk_free_bytes{job="apex-kv",instance="kv2:9001"}', values: 3000000000x30 }
      - { series: 'apex_store_bytes{job="apex-kv",instance="kv1:9001"}', values: 1000000000x30 }
      - { series: 'apex_store_bytes{job="apex-kv",instance="kv2:9001"}', values: 1000000000x30 }
    alert_rule_test:
      - { alertname: ApexDiskSpaceLow, eval_time: 0m, exp_alerts: [] }
      - alertname: ApexDiskSpaceLow
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "apex-kv", instance: "kv1:9001" }
            exp_annotations:
              summary: >-
                kv1:9001 may soon lack the disk space for its log and its next snapshot.
              remedy: >-
                Free or add space on its data disk. Never delete files in the data directory.

  - interval: 1m
    input_series:
      - { series: 'apex_disk_full{job="apex-kv",instance="kv1:9001"}', values: 0x9 1x20 }
    alert_rule_test:
      - { alertname: ApexDiskFull, eval_time: 6m, exp_alerts: [] }
      - alertname: ApexDiskFull
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "apex-kv", instance: "kv1:9001" }
            exp_annotations:
              summary: >-
                kv1:9001 has a full disk. It falls behind until it has room, and writes fail
                if a majority of the disks is full.
              remedy: >-
                Free or add space on its data disk. It then catches up by itself.

  - interval: 1m
    input_series:
      - {
          series: 'process_resident_memory_bytes{job="apex-kv",instance="kv1:9001"}',
          values: 900x30,
        }
      - {
          series: 'process_resident_memory_bytes{job="apex-kv",instance="kv2:9001"}',
          values: 800x30,
        }
      - { series: 'apex_memory_limit_bytes{job="apex-kv",instance="kv1:9001"}', values: 1000x30 }
      - { series: 'apex_memory_limit_bytes{job="apex-kv",instance="kv2:9001"}', values: 1000x30 }
    alert_rule_test:
      - { alertname: ApexMemoryNearlyFull, eval_time: 0m, exp_alerts: [] }
      - alertname: ApexMemoryNearlyFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "apex-kv", instance: "kv1:9001" }
            exp_annotations:
              summary: >-
                kv1:9001 uses more than 85 % of its memory, or 80 % of the room for its keys.
              remedy: >-
                Give every node more memory, or delete keys. Writes that add data will soon fail.

  - interval: 1m
    input_series:
      - {
          series: 'apex_limit_used_ratio{job="apex-kv",instance="kv1:9001",limit="memory"}',
          values: 0.9x30,
        }
      - {
          series: 'apex_limit_used_ratio{job="apex-kv",instance="kv2:9001",limit="memory"}',
          values: 0.7x30,
        }
      - {
          series: 'apex_limit_used_ratio{job="apex-kv",instance="kv2:9001",limit="quota"}',
          values: 0.9x30,
        }
      - { series: 'apex_value_damage_total{job="apex-kv",instance="kv1:9001"}', values: 0 1x70 }
      - { series: 'apex_values_lost{job="apex-kv",instance="kv1:9001"}', values: 0 1x10 }
    alert_rule_test:
      - alertname: ApexMemoryNearlyFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "apex-kv", instance: "kv1:9001" }
            exp_annotations:
              summary: >-
                kv1:9001 uses more than 85 % of its memory, or 80 % of the room for its keys.
              remedy: >-
                Give every node more memory, or delete keys. Writes that add data will soon fail.
      - { alertname: ApexValueFileDamaged, eval_time: 0m, exp_alerts: [] }
      - alertname: ApexValueFileDamaged
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "apex-kv", instance: "kv1:9001" }
            exp_annotations:
              summary: >-
                kv1:9001 has found a damaged value on its disk.
              remedy: >-
                Test or replace its disk. The node gets a good copy from any member that is up.
      - { alertname: ApexValueLost, eval_time: 0m, exp_alerts: [] }
      - alertname: ApexValueLost
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: "critical", job: "apex-kv" }
            exp_annotations:
              summary: >-
                apex-kv has values of which no member had a good copy.
              remedy: >-
                A backup names their keys. Drop or replace those values, or restore them from an older backup.
      - { alertname: ApexValueFileDamaged, eval_time: 70m, exp_alerts: [] }

  - interval: 1m
    input_series:
      - {
          series: 'apex_wal_fsync_duration_seconds_bucket{job="apex-kv",instance="kv1:9001",le="0.1"}',
          values: 0+0x30,
        }
      - {
          series: 'apex_wal_fsync_duration_seconds_bucket{job="apex-kv",instance="kv1:9001",le="0.25"}',
          values: 0+100x30,
        }
      - {
          series: 'apex_wal_fsync_duration_seconds_bucket{job="apex-kv",instance="kv1:9001",le="+Inf"}',
          values: 0+100x30,
        }
      - {
          series: 'apex_wal_fsync_duration_seconds_bucket{job="apex-kv",instance="kv2:9001",le="0.1"}',
          values: 0+100x30,
        }
      - {
          series: 'apex_wal_fsync_duration_seconds_bucket{job="apex-kv",instance="kv2:9001",le="0.25"}',
          values: 0+100x30,
        }
      - {
          series: 'apex_wal_fsync_duration_seconds_bucket{job="apex-kv",instance="kv2:9001",le="+Inf"}',
          values: 0+100x30,
        }
    alert_rule_test:
      - { alertname: ApexDiskSlow, eval_time: 0m, exp_alerts: [] }
      - alertname: ApexDiskSlow
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "apex-kv", instance: "kv1:9001" }
            exp_annotations:
              summary: >-
                More than 1 % of the disk syncs of kv1:9001 take over 100 ms.
              remedy: >-
                Move other work off its data disk, or use a faster disk.

  - interval: 1m
    input_series:
      - {
          series: 'apex_eventloop_lag_seconds_bucket{job="apex-kv",instance="kv1:9001",le="0.1"}',
          values: 0+0x30,
        }
      - {
          series: 'apex_eventloop_lag_seconds_bucket{job="apex-kv",instance="kv1:9001",le="0.25"}',
          values: 0+100x30,
        }
      - {
          series: 'apex_eventloop_lag_seconds_bucket{job="apex-kv",instance="kv1:9001",le="+Inf"}',
          values: 0+100x30,
        }
      - {
          series: 'apex_eventloop_lag_seconds_bucket{job="apex-kv",instance="kv2:9001",le="0.1"}',
          values: 0+100x30,
        }
      - {
          series: 'apex_eventloop_lag_seconds_bucket{job="apex-kv",instance="kv2:9001",le="0.25"}',
          values: 0+100x30,
        }
      - {
          series: 'apex_eventloop_lag_seconds_bucket{job="apex-kv",instance="kv2:9001",le="+Inf"}',
          values: 0+100x30,
        }
    alert_rule_test:
      - { alertname: ApexEventLoopSlow, eval_time: 0m, exp_alerts: [] }
      - alertname: ApexEventLoopSlow
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "apex-kv", instance: "kv1:9001" }
            exp_annotations:
              summary: >-
                kv1:9001 often pauses for more than 100 ms.
              remedy: >-
                Remove CPU limits, stop swapping, and move other work off the machine.

  - interval: 1m
    input_series:
      - { series: 'apex_overloaded_total{job="apex-kv",instance="kv1:9001"}', values: 0+10x30 }
      - { series: 'apex_overloaded_total{job="apex-kv",instance="kv2:9001"}', values: 0 10x29 }
    alert_rule_test:
      - { alertname: ApexOverloaded, eval_time: 0m, exp_alerts: [] }
      - alertname: ApexOverloaded
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "apex-kv", instance: "kv1:9001" }
            exp_annotations:
              summary: >-
                kv1:9001 keeps refusing requests with OVERLOADED.
              remedy: >-
                Keep fewer requests in flight, and check the sync times of the disks.

  - interval: 1m
    input_series:
      - {
          series: 'apex_client_connections_refused_total{job="apex-kv",instance="kv1:9001"}',
          values: 0x30,
        }
      - {
          series: 'apex_client_connections_refused_total{job="apex-kv",instance="kv2:9001"}',
          values: 7x30,
        }
      - { series: 'apex_sockets_refused_total{job="apex-kv",instance="kv1:9001"}', values: 0+1x30 }
      - { series: 'apex_sockets_refused_total{job="apex-kv",instance="kv2:9001"}', values: 0x30 }
    alert_rule_test:
      - { alertname: ApexConnectionsRefused, eval_time: 0m, exp_alerts: [] }
      - alertname: ApexConnectionsRefused
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "apex-kv", instance: "kv1:9001" }
            exp_annotations:
              summary: >-
                kv1:9001 refuses connections.
              remedy: >-
                Find the client that leaks connections. A node accepts 10,000 if its limit of open
                files allows.

  - interval: 1m
    input_series:
      - { series: 'apex_clock_skewed{job="apex-kv",instance="kv1:9001"}', values: 1x30 }
      - { series: 'apex_clock_skewed{job="apex-kv",instance="kv2:9001"}', values: 0x30 }
    alert_rule_test:
      - { alertname: ApexClockSkewed, eval_time: 0m, exp_alerts: [] }
      - alertname: ApexClockSkewed
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "apex-kv", instance: "kv1:9001" }
            exp_annotations:
              summary: >-
                The clock of kv1:9001 is more than 5 s from the median of the nodes.
              remedy: >-
                Repair time synchronisation on that machine. The node recovers by itself.

  - interval: 1m
    input_series:
      - { series: 'process_start_time_seconds{job="apex-kv",instance="kv1:9001"}', values: 0+60x30 }
      - { series: 'process_start_time_seconds{job="apex-kv",instance="kv2:9001"}', values: 0 60x29 }
    alert_rule_test:
      - { alertname: ApexNodeRestarting, eval_time: 0m, exp_alerts: [] }
      - alertname: ApexNodeRestarting
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "apex-kv", instance: "kv1:9001" }
            exp_annotations:
              summary: >-
                kv1:9001 restarted more than three times in 15 minutes.
              remedy: >-
                Look for node.failed in its log, and for the OOM killer in journalctl -k.

  - interval: 1m
    input_series:
      - { series: 'apex_durability{job="apex-kv",instance="kv1:9001",mode="unsafe"}', values: 1x30 }
      - {
          series: 'apex_durability{job="apex-kv-healthy",instance="kv1:9001",mode="unsafe"}',
          values: 0x30,
        }
      - {
          series: 'apex_durability{job="apex-kv-healthy",instance="kv1:9001",mode="durable"}',
          values: 1x30,
        }
    alert_rule_test:
      - { alertname: ApexDurabilityUnsafe, eval_time: 0m, exp_alerts: [] }
      - alertname: ApexDurabilityUnsafe
        eval_time: 16m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "apex-kv" }
            exp_annotations:
              summary: >-
                apex-kv acknowledges writes without syncing them.
              remedy: >-
                Run kv config set durability durable, unless you can afford to lose writes.

  # The jobs below have the names that a PodMonitor gives them.
  - interval: 1m
    input_series:
      - { series: 'up{job="a/apex-kv",instance="apex-kv-1"}', values: 1 1 stale }
      - { series: 'up{job="b/apex-kv",instance="apex-kv-1"}', values: 1x30 }
    alert_rule_test:
      - { alertname: ApexClusterMissing, eval_time: 3m, exp_alerts: [] }
      - alertname: ApexClusterMissing
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: "critical", job: "a/apex-kv" }
            exp_annotations:
              summary: Prometheus finds no node of a/apex-kv.
              remedy: >-
                Run kubectl describe pods to see why they are Pending. If the nodes run, check that
                a job with apex-kv in its name scrapes them.

  - interval: 1m
    input_series:
      - { series: 'up{job="prometheus",instance="localhost:9090"}', values: 1x30 }
    alert_rule_test:
      - alertname: ApexClusterMissing
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: "critical" }
            exp_annotations:
              summary: Prometheus finds no node of any APEX-KV cluster.
              remedy: >-
                Run kubectl describe pods to see why they are Pending. If the nodes run, check that
                a job with apex-kv in its name scrapes them.

  - interval: 1m
    input_series:
      - { series: 'up{job="a/apex-kv",instance="apex-kv-1"}', values: 1x30 }
      - { series: 'apex_raft_has_leader{job="a/apex-kv",instance="apex-kv-1"}', values: 0x30 }
      - { series: 'apex_peer_link_up{job="a/apex-kv",instance="apex-kv-1",peer="2"}', values: 0x30 }
      - { series: 'up{job="b/apex-kv",instance="apex-kv-1"}', values: 1x30 }
      - { series: 'up{job="b/apex-kv",instance="apex-kv-2"}', values: 1x30 }
      - { series: 'apex_raft_has_leader{job="b/apex-kv",instance="apex-kv-1"}', values: 1x30 }
      - { series: 'apex_raft_has_leader{job="b/apex-kv",instance="apex-kv-2"}', values: 1x30 }
      - { series: 'apex_peer_link_up{job="b/apex-kv",instance="apex-kv-1",peer="2"}', values: 1x30 }
    alert_rule_test:
      - { alertname: ApexNodeMissing, eval_time: 1m, exp_alerts: [] }
      - alertname: ApexNodeMissing
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "a/apex-kv" }
            exp_annotations:
              summary: Prometheus finds fewer nodes of a/apex-kv than the cluster has.
              remedy: >-
                Run kubectl describe pods to see why one is Pending. If all nodes run, add the
                missing one to the job's targets.
      - alertname: ApexQuorumLost
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: "critical", job: "a/apex-kv" }
            exp_annotations:
              summary: No majority of a/apex-kv has a leader, so the cluster serves no requests.
              remedy: >-
                Run kv status: it names the missing nodes. Start them on their original directories.
                Do not empty any directory.

  - interval: 1m
    input_series:
      - {
          series: 'apex_tls_certificate_days_left{instance="kv1:9001",certificate="node"}',
          values: 13x30,
        }
      - {
          series: 'apex_tls_certificate_days_left{instance="kv1:9001",certificate="authority"}',
          values: 900x30,
        }
      - {
          series: 'apex_tls_certificate_days_left{instance="kv2:9001",certificate="node"}',
          values: 15x30,
        }
      - { series: 'apex_tls_reload_failing{instance="kv1:9001"}', values: 1x30 }
      - { series: 'apex_tls_reload_failing{instance="kv2:9001"}', values: 1 1 0x28 }
    alert_rule_test:
      - alertname: ApexCertificateExpiring
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: "warning", instance: "kv1:9001", certificate: "node" }
            exp_annotations:
              summary: The node certificate of kv1:9001 has less than 14 days left.
              remedy: >-
                Replace its files with new ones from kv tls issue or your authority. No restart is needed.
      - alertname: ApexCertificateReloadFailing
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: "warning", instance: "kv1:9001" }
            exp_annotations:
              summary: The certificate files of kv1:9001 are invalid, so it could not restart.
              remedy: >-
                Look for tls.reload-failed in its log, which names the file and the cause.

  - interval: 1m
    input_series:
      - {
          series: 'apex_access_refusals_total{job="a",instance="1",reason="login-failed"}',
          values: 0+3x30,
        }
      - {
          series: 'apex_access_refusals_total{job="a",instance="2",reason="login-failed"}',
          values: 0+3x30,
        }
      - {
          series: 'apex_access_refusals_total{job="b",instance="1",reason="login-failed"}',
          values: 0+1x30,
        }
      - {
          series: 'apex_access_refusals_total{job="b",instance="1",reason="forbidden"}',
          values: 0+99x30,
        }
    alert_rule_test:
      - alertname: ApexLoginsFailing
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "a" }
            exp_annotations:
              summary: More than 20 logins at a fail in five minutes.
              remedy: >-
                Look for access.login-failed in the logs, which names the user and the address. Update
                that program's password, or block the address.

  # Node b is cut off, and cluster "one" has one group.
  - interval: 1m
    input_series:
      - { series: 'apex_raft_role{job="kv",instance="a",role="leader"}', values: 1x40 }
      - { series: 'apex_raft_role{job="kv",instance="b",role="leader"}', values: 0x40 }
      - { series: 'apex_groups{job="kv",instance="a"}', values: 2x40 }
      - { series: 'apex_groups_replicas_wanted{job="kv",instance="a"}', values: 3x40 }
      - { series: 'apex_groups_healing_stopped{job="kv",instance="a"}', values: 0x10 1x30 }
      - { series: 'apex_groups_healing_stopped{job="kv",instance="b"}', values: 1x40 }
      - { series: 'apex_group_available{job="kv",instance="a",group="1"}', values: 1x40 }
      - { series: 'apex_group_available{job="kv",instance="b",group="1"}', values: 0x40 }
      - { series: 'apex_group_available{job="kv",instance="a",group="2"}', values: 0x40 }
      - { series: 'apex_group_replicas{job="kv",instance="a",group="1"}', values: 3x40 }
      - { series: 'apex_group_replicas{job="kv",instance="a",group="2"}', values: 2x40 }
      - { series: 'apex_store_fill_ratio{job="kv",instance="a",group="1"}', values: 0.81x40 }
      - { series: 'apex_store_fill_ratio{job="kv",instance="a",group="2"}', values: 0.1x40 }
      - { series: 'apex_raft_role{job="one",instance="a",role="leader"}', values: 1x40 }
      - { series: 'apex_groups{job="one",instance="a"}', values: 1x40 }
      - { series: 'apex_groups_replicas_wanted{job="one",instance="a"}', values: 3x40 }
      - { series: 'apex_group_replicas{job="one",instance="a",group="0"}', values: 2x40 }
      - { series: 'apex_store_fill_ratio{job="one",instance="a",group="0"}', values: 0.9x40 }
    alert_rule_test:
      - alertname: ApexGroupUnavailable
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: "critical", job: "kv", group: "2" }
            exp_annotations:
              summary: Group 2 of kv has no leader, so its keys are not served.
              remedy: >-
                Run kv group list: it names the missing nodes. Start them on their original
                directories.
      - { alertname: ApexHealingStopped, eval_time: 10m, exp_alerts: [] }
      - alertname: ApexHealingStopped
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: "critical", job: "kv" }
            exp_annotations:
              summary: Dead nodes of kv hold replicas, and the cluster does not replace them.
              remedy: >-
                Run kv group list: it says why. Start the nodes, add one, remove those that are gone
                for good, or resume healing.
      - { alertname: ApexReplicasMissing, eval_time: 25m, exp_alerts: [] }
      - alertname: ApexReplicasMissing
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "kv" }
            exp_annotations:
              summary: Groups of kv have had too few working replicas for 30 minutes.
              remedy: >-
                Run kv group list. Start the nodes that are down, or add nodes in further zones.
      - alertname: ApexGroupNearlyFull
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "kv", group: "1" }
            exp_annotations:
              summary: Group 1 of kv is over 80 % full of data that it cannot evict.
              remedy: >-
                If only one group is full, look for a large key or hash tag. Otherwise add nodes or
                memory, and then run kv config set quota or maxmemory.

  - interval: 1m
    input_series:
      - { series: 'apex_backup_age_seconds{job="kv-backup",instance="a"}', values: 3+60x20 }
      - { series: 'apex_backup_age_seconds{job="kv-backup",instance="b"}', values: 3x20 }
      - { series: 'apex_backup_age_seconds{job="kv-backup",instance="c"}', values: 3 3 stale }
      - { series: 'apex_backup_gaps_total{job="kv-backup",instance="a"}', values: 0x20 }
      - { series: 'apex_backup_gaps_total{job="kv-backup",instance="b"}', values: 0x5 1x15 }
      - { series: 'apex_backup_diverged{job="kv-backup",instance="a"}', values: 0x5 1x15 }
      - { series: 'apex_backup_diverged{job="kv-backup",instance="b"}', values: 0x20 }
    alert_rule_test:
      - alertname: ApexBackupDiverged
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: "critical", job: "kv-backup", instance: "a" }
            exp_annotations:
              summary: The cluster has gone back to an earlier state, so a archives nothing.
              remedy: Keep the archive, which has the lost writes. Restart kv backup follow with a new folder or prefix.
      - alertname: ApexBackupStale
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "kv-backup", instance: "a" }
            exp_annotations:
              summary: The archive of a lacks more than five minutes of writes.
              remedy: The log of kv backup follow says whether the place or the cluster fails.
      - alertname: ApexBackupDown
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "kv-backup", instance: "c" }
            exp_annotations:
              summary: kv backup follow does not run at c.
              remedy: Its log says why it has ended. Start it again.
      - alertname: ApexBackupGap
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "kv-backup", instance: "b" }
            exp_annotations:
              summary: The archive of b has a new gap, to which no restore can go.
              remedy: kv backup list shows it. If the place was down, raise --buffer.

  # Node b of the healthy standby is cut off, so its report is old.
  - interval: 1m
    input_series:
      - { series: 'apex_standby{job="plain",instance="a"}', values: 0x10 }
      - { series: 'apex_standby_importer_up{job="plain",instance="a"}', values: 0x10 }
      - { series: 'apex_standby_source_up{job="plain",instance="a"}', values: 0x10 }
      - { series: 'apex_standby_lag_seconds{job="plain",instance="a"}', values: 0x10 }
      - { series: 'apex_standby{job="healthy",instance="a"}', values: 1x10 }
      - { series: 'apex_standby_importer_up{job="healthy",instance="a"}', values: 1x10 }
      - { series: 'apex_standby_source_up{job="healthy",instance="a"}', values: 1x10 }
      - { series: 'apex_standby_lag_seconds{job="healthy",instance="a"}', values: 1x10 }
      - { series: 'apex_standby{job="healthy",instance="b"}', values: 1x10 }
      - { series: 'apex_standby_importer_up{job="healthy",instance="b"}', values: 0x10 }
      - { series: 'apex_standby_source_up{job="healthy",instance="b"}', values: 0x10 }
      - { series: 'apex_standby_lag_seconds{job="healthy",instance="b"}', values: 900x10 }
      - { series: 'apex_standby_diverged{job="healthy",instance="a"}', values: 0x10 }
      - { series: 'apex_standby_diverged{job="dead",instance="a"}', values: 1x10 }
      - { series: 'apex_standby{job="dead",instance="a"}', values: 1x10 }
      - { series: 'apex_standby_importer_up{job="dead",instance="a"}', values: 0x10 }
      - { series: 'apex_standby_source_up{job="dead",instance="a"}', values: 0x10 }
      - { series: 'apex_standby_lag_seconds{job="dead",instance="a"}', values: 900x10 }
      - { series: 'apex_standby{job="cut",instance="a"}', values: 1x10 }
      - { series: 'apex_standby_importer_up{job="cut",instance="a"}', values: 1x10 }
      - { series: 'apex_standby_source_up{job="cut",instance="a"}', values: 0x10 }
      - { series: 'apex_standby_lag_seconds{job="cut",instance="a"}', values: 900x10 }
      - { series: 'apex_standby{job="slow",instance="a"}', values: 1x10 }
      - { series: 'apex_standby_importer_up{job="slow",instance="a"}', values: 1x10 }
      - { series: 'apex_standby_source_up{job="slow",instance="a"}', values: 1x10 }
      - { series: 'apex_standby_lag_seconds{job="slow",instance="a"}', values: 900x10 }
    alert_rule_test:
      - alertname: ApexStandbyImporterDown
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: "critical", job: "dead" }
            exp_annotations:
              summary: No importer reports to the standby dead.
              remedy: Run kv standby status. Start the importer, or read its log.
      - alertname: ApexStandbySourceDown
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: "critical", job: "cut" }
            exp_annotations:
              summary: The source of the standby cut does not answer its importer.
              remedy: Check the source and the network. If the source is lost, run kv standby promote apex://SOURCE --to STANDBY.
      - alertname: ApexStandbyDiverged
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: "critical", job: "dead" }
            exp_annotations:
              summary: The source of the standby dead has gone back to an earlier state.
              remedy: Do not switch over. Run kv standby status, which names the choices.
      - alertname: ApexStandbyBehind
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: "warning", job: "slow" }
            exp_annotations:
              summary: The standby slow may lack more than a minute of writes.
              remedy: Wait for a first copy to end. Otherwise check the importer's log, CPU and network.
