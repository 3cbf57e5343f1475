# Alerts for APEX-KV. They expect one Prometheus job for each cluster, with a name that contains
# apex-kv. The pages in docs/operate have the procedures that the remedies name.
groups:
  - name: apex-kv
    rules:
      - alert: ApexQuorumLost
        expr: |
          count by (job) (up{job=~".*apex-kv.*"}) / 2
            >= sum by (job) (apex_raft_has_leader or up{job=~".*apex-kv.*"} * 0)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: >-
            No majority of {{ $labels.job }} has a leader, so the cluster serves no requests.
          remedy: >-
            Run kv status: it names the missing nodes. Start them on their original directories. Do
            not empty any directory.

      # A pod that is Pending is no target, so it has no `up` series. A job is remembered for a day.
      - alert: ApexClusterMissing
        expr: |
          (
            group by (job) (last_over_time(up{job=~".*apex-kv.*"}[1d]))
              unless group by (job) (up{job=~".*apex-kv.*"})
          ) or on () absent(up{job=~".*apex-kv.*"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: >-
            Prometheus finds no node of {{ or $labels.job "any APEX-KV cluster" }}.
          remedy: >-
            Run kubectl describe pods to see why they are Pending. If the nodes run, check that a
            job with apex-kv in its name scrapes them.

      - alert: ApexStateDiverged
        expr: |
          increase(apex_state_hash_mismatch_total[1h]) > 0
            or increase(apex_script_mismatch_total[1h]) > 0
        labels: { severity: critical }
        annotations:
          summary: >-
            The state of {{ $labels.instance }} differed from that of other nodes.
          remedy: >-
            A node in the minority rebuilds its state by itself. Test that machine's memory. If kv
            status reports no majority, keep all data directories and report a bug.

      # A node that is cut off calls every group lost. So the leader of group 0 speaks for all.
      - alert: ApexGroupUnavailable
        expr: |
          max by (job, group) (
            apex_group_available and on (job, instance) apex_raft_role{role="leader"} == 1
          ) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: >-
            Group {{ $labels.group }} of {{ $labels.job }} has no leader, so its keys are not served.
          remedy: >-
            Run kv group list: it names the missing nodes. Start them on their original directories.

      - alert: ApexHealingStopped
        expr: |
          max by (job) (
            apex_groups_healing_stopped and on (job, instance) apex_raft_role{role="leader"} == 1
          ) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: >-
            Dead nodes of {{ $labels.job }} hold replicas, and the cluster does not replace them.
          remedy: >-
            Run kv group list: it says why. Start the nodes, add one, remove those that are gone for
            good, or resume healing.

      # By then, healing has replaced a dead node with the default settings.
      - alert: ApexReplicasMissing
        expr: |
          count by (job) (
            max by (job, group) (apex_group_replicas and on (job, instance) apex_raft_role{role="leader"} == 1)
              < on (job) group_left max by (job) (apex_groups_replicas_wanted and apex_groups > 1)
          )
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: >-
            Groups of {{ $labels.job }} have had too few working replicas for 30 minutes.
          remedy: >-
            Run kv group list. Start the nodes that are down, or add nodes in further zones.

      # An older node has no fill, so its bytes count against the quota, unless it evicts.
      - alert: ApexGroupNearlyFull
        expr: |
          max by (job, group) (
            (
              apex_store_fill_ratio or on (job, instance) (
                apex_group_bytes / on (job, instance) group_left () apex_groups_quota_bytes
                  unless on (job) apex_evicting_groups > 0
              )
            ) and on (job, instance) apex_groups > 1
          ) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            Group {{ $labels.group }} of {{ $labels.job }} is over 80 % full of data that it cannot evict.
          remedy: >-
            If only one group is full, look for a large key or hash tag. Otherwise add nodes or
            memory, and then run kv config set quota or maxmemory.

      - alert: ApexNodeDown
        expr: up{job=~".*apex-kv.*"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} does not answer.
          remedy: >-
            Read its last log line with journalctl -u apex-kv, fix the cause and start it. If its
            disk is lost, replace the node.

      # The second term is for a node that counts before its first scrape.
      - alert: ApexStoreSetBack
        expr: |
          increase(apex_store_set_back_total[1h]) > 0
            or (apex_store_set_back_total > 0 unless apex_store_set_back_total offset 1h)
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} found that a node's data directory is an older copy.
          remedy: >-
            Look for store.set-back in its log, which names the node. Stop no other node until all
            are ready, and find out who put the volume back.

      - alert: ApexNodeMissing
        expr: |
          count by (job) (up{job=~".*apex-kv.*"})
            < 1 + max by (job) (count by (job, instance) (apex_peer_link_up))
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: >-
            Prometheus finds fewer nodes of {{ $labels.job }} than the cluster has.
          remedy: >-
            Run kubectl describe pods to see why one is Pending. If all nodes run, add the missing
            one to the job's targets.

      - alert: ApexNodeNotReady
        expr: apex_ready == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} runs but is not ready.
          remedy: >-
            Run kv status: it names the failed check. Stop no other node until this one is ready.

      - alert: ApexPeerUnreachable
        expr: apex_peer_link_up == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} cannot connect to node {{ $labels.peer }}.
          remedy: >-
            If that node runs, check its name in APEX_PEERS, its APEX_LISTEN and the firewall.

      - alert: ApexFrequentElections
        expr: max by (job) (increase(apex_raft_leader_changes_total[15m])) > 5
        labels: { severity: warning }
        annotations:
          summary: >-
            The leader of {{ $labels.job }} changed more than five times in 15 minutes.
          remedy: >-
            Look for slow disks, CPU limits, swapping and packet loss. On slow links, avoid values
            of several megabytes.

      - alert: ApexFollowerBehind
        expr: apex_peer_replication_lag_entries > 10000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            Node {{ $labels.peer }} of {{ $labels.job }} lacks more than 10,000 committed entries.
          remedy: >-
            Check that node's disk and network. It catches up by itself once they are fast enough.

      # The second term is for older nodes, as in ApexGroupNearlyFull.
      - alert: ApexQuotaNearlyFull
        expr: |
          max by (job) (
            apex_store_fill_ratio or on (job, instance) (
              apex_store_bytes / apex_store_quota_bytes unless on (job) apex_evicting_groups > 0
            )
          ) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.job }} is over 80 % full of data that it cannot evict.
          remedy: >-
            Delete keys, or check memory and disk and then run kv config set quota or maxmemory. At
            100 %, writes that add data fail.

      # A standby refuses writes for as long as it follows its source, so that reason is left out.
      - alert: ApexWritesRefused
        expr: max by (job, reason) (apex_writes_refused{reason!="following"}) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.job }} refuses writes, for the reason {{ $labels.reason }}.
          remedy: >-
            Run kv status for the cause. Free quota or disk space, or finish the restore or the move.

      - alert: ApexNothingToEvict
        expr: max by (job) (apex_exhausted_groups) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.job }} is full, and has no key left that may be evicted.
          remedy: >-
            Delete keys, widen the scope of eviction, or raise maxmemory. Writes that add data fail.

      - alert: ApexDiskSpaceLow
        expr: apex_disk_free_bytes < 2 * apex_store_bytes + 512 * 1024 ^ 2
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} may soon lack the disk space for its log and its next snapshot.
          remedy: >-
            Free or add space on its data disk. Never delete files in the data directory.

      - alert: ApexDiskFull
        expr: apex_disk_full == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} has a full disk. It falls behind until it has room, and writes fail
            if a majority of the disks is full.
          remedy: >-
            Free or add space on its data disk. It then catches up by itself.

      - alert: ApexMemoryNearlyFull
        expr: |
          process_resident_memory_bytes / apex_memory_limit_bytes > 0.85
            or max without (limit) (apex_limit_used_ratio{limit="memory"}) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} uses more than 85 % of its memory, or 80 % of the room for its keys.
          remedy: >-
            Give every node more memory, or delete keys. Writes that add data will soon fail.

      # The alert outlasts the repair, because the disk is still suspect.
      - alert: ApexValueFileDamaged
        expr: apex_value_files_damaged > 0 or increase(apex_value_damage_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} has found a damaged value on its disk.
          remedy: >-
            Test or replace its disk. The node gets a good copy from any member that is up.

      - alert: ApexValueLost
        expr: max by (job) (apex_values_lost) > 0
        labels: { severity: critical }
        annotations:
          summary: >-
            {{ $labels.job }} has values of which no member had a good copy.
          remedy: >-
            A backup names their keys. Drop or replace those values, or restore them from an older backup.

      - alert: ApexDiskSlow
        expr: histogram_quantile(0.99, rate(apex_wal_fsync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: >-
            More than 1 % of the disk syncs of {{ $labels.instance }} take over 100 ms.
          remedy: >-
            Move other work off its data disk, or use a faster disk.

      - alert: ApexEventLoopSlow
        expr: histogram_quantile(0.99, rate(apex_eventloop_lag_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} often pauses for more than 100 ms.
          remedy: >-
            Remove CPU limits, stop swapping, and move other work off the machine.

      - alert: ApexOverloaded
        expr: rate(apex_overloaded_total[2m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} keeps refusing requests with OVERLOADED.
          remedy: >-
            Keep fewer requests in flight, and check the sync times of the disks.

      - alert: ApexConnectionsRefused
        expr: increase(apex_client_connections_refused_total[5m]) + increase(apex_sockets_refused_total[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} refuses connections.
          remedy: >-
            Find the client that leaks connections. A node accepts 10,000 if its limit of open files
            allows.

      - alert: ApexClockSkewed
        expr: apex_clock_skewed == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            The clock of {{ $labels.instance }} is more than 5 s from the median of the nodes.
          remedy: >-
            Repair time synchronisation on that machine. The node recovers by itself.

      - alert: ApexNodeRestarting
        expr: changes(process_start_time_seconds{job=~".*apex-kv.*"}[15m]) > 3
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} restarted more than three times in 15 minutes.
          remedy: >-
            Look for node.failed in its log, and for the OOM killer in journalctl -k.

      - alert: ApexDurabilityUnsafe
        expr: max by (job) (apex_durability{mode="unsafe"}) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.job }} acknowledges writes without syncing them.
          remedy: >-
            Run kv config set durability durable, unless you can afford to lose writes.

      - alert: ApexCertificateExpiring
        expr: apex_tls_certificate_days_left < 14
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            The {{ $labels.certificate }} certificate of {{ $labels.instance }} has less than 14 days left.
          remedy: >-
            Replace its files with new ones from kv tls issue or your authority. No restart is needed.

      - alert: ApexCertificateReloadFailing
        expr: apex_tls_reload_failing == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            The certificate files of {{ $labels.instance }} are invalid, so it could not restart.
          remedy: >-
            Look for tls.reload-failed in its log, which names the file and the cause.

      - alert: ApexLoginsFailing
        expr: sum by (job) (increase(apex_access_refusals_total{reason="login-failed"}[5m])) > 20
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            More than 20 logins at {{ $labels.job }} fail in five minutes.
          remedy: >-
            Look for access.login-failed in the logs, which names the user and the address. Update that
            program's password, or block the address.

      - alert: ApexBackupStale
        expr: apex_backup_age_seconds > 300
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: >-
            The archive of {{ $labels.instance }} lacks more than five minutes of writes.
          remedy: >-
            The log of kv backup follow says whether the place or the cluster fails.

      # An archive is remembered for a day.
      - alert: ApexBackupDown
        expr: |
          group by (job, instance) (last_over_time(apex_backup_age_seconds[1d]))
            unless group by (job, instance) (apex_backup_age_seconds)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            kv backup follow does not run at {{ $labels.instance }}.
          remedy: >-
            Its log says why it has ended. Start it again.

      - alert: ApexBackupDiverged
        expr: apex_backup_diverged == 1
        labels: { severity: critical }
        annotations:
          summary: >-
            The cluster has gone back to an earlier state, so {{ $labels.instance }} archives nothing.
          remedy: >-
            Keep the archive, which has the lost writes. Restart kv backup follow with a new folder or prefix.

      - alert: ApexBackupGap
        expr: increase(apex_backup_gaps_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: >-
            The archive of {{ $labels.instance }} has a new gap, to which no restore can go.
          remedy: >-
            kv backup list shows it. If the place was down, raise --buffer.

      - alert: ApexStandbyImporterDown
        expr: |
          max by (job) (apex_standby) == 1
            and max by (job) (apex_standby_importer_up) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: >-
            No importer reports to the standby {{ $labels.job }}.
          remedy: >-
            Run kv standby status. Start the importer, or read its log.

      - alert: ApexStandbySourceDown
        expr: |
          max by (job) (apex_standby_importer_up) == 1
            and max by (job) (apex_standby_source_up) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: >-
            The source of the standby {{ $labels.job }} does not answer its importer.
          remedy: >-
            Check the source and the network. If the source is lost, run kv standby promote apex://SOURCE --to STANDBY.

      - alert: ApexStandbyDiverged
        expr: max by (job) (apex_standby_diverged) == 1
        labels: { severity: critical }
        annotations:
          summary: >-
            The source of the standby {{ $labels.job }} has gone back to an earlier state.
          remedy: >-
            Do not switch over. Run kv standby status, which names the choices.

      - alert: ApexStandbyBehind
        expr: |
          min by (job) (apex_standby_lag_seconds) > 60
            and max by (job) (apex_standby_source_up) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            The standby {{ $labels.job }} may lack more than a minute of writes.
          remedy: >-
            Wait for a first copy to end. Otherwise check the importer's log, CPU and network.
