# Prometheus alert rules. Scrape /metrics of every node of one store in a job named objectstore.
groups:
  - name: kontiki-objectstore
    rules:
      - alert: ObjectStoreError
        expr: max(objectstore_cluster_errors{job="objectstore"}) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: Data is lost or unavailable, or a part of the store has stopped.
          next: Run `kontiki-objectstore status`, which names the error and the next step.
      - alert: ObjectStoreHasNoLeader
        expr: >-
          absent(kontiki_group_is_leader{job="objectstore",store_role="om"} == 1)
          or absent(kontiki_group_is_leader{job="objectstore",store_role="scm"} == 1)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The OM or the SCM has no leader, so requests fail.
          next: Start the nodes that are down. If a majority is lost, follow docs/objectstore/lost-metadata.md.
      - alert: ObjectStoreNodeDown
        expr: up{job="objectstore"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer."
          next: Start it, and stop no other node until `kontiki-objectstore safe-to-stop` agrees.
      - alert: ObjectStoreNodeCutOff
        expr: objectstore_network_cut_off{job="objectstore"} > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} runs, but has no working links to the other nodes."
          next: Repair its network. `kontiki-objectstore status` says what is wrong with it.
      - alert: ObjectStoreLinkFaulty
        expr: objectstore_network_faulty_link{job="objectstore"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The link from {{ $labels.instance }} to {{ $labels.peer }} has the fault {{ $labels.fault }}."
          next: Check the firewall, the MTU or the speed of the node that several alerts share. `kontiki-objectstore status` lists closed ports.
      - alert: ObjectStoreDiskFailed
        expr: objectstore_datanode_failed_disks{job="objectstore"} > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: A disk of {{ $labels.instance }} has failed.
          next: Run `kontiki-objectstore status`, which names the disk.
      - alert: ObjectStoreWarning
        expr: max(objectstore_cluster_warnings{job="objectstore"}) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: The store lacks redundancy, is frozen, or has another problem that lasts.
          next: Run `kontiki-objectstore status`, which names the problem and the next step.
      - alert: ObjectStoreNearlyFull
        expr: >-
          sum(objectstore_datanode_free_bytes{job="objectstore"})
          < 0.1 * sum(objectstore_datanode_free_bytes{job="objectstore"}
          + objectstore_datanode_used_bytes{job="objectstore"})
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Less than a tenth of the space is free.
          next: Add a node or a disk, or delete objects.
      - alert: ObjectStoreBackupIsOld
        expr: max(objectstore_cluster_backup_age_seconds{job="objectstore"}) > 6 * 3600
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The metadata has not been backed up for six hours.
          next: Run `kontiki-objectstore backup`, which says why it fails.
      - alert: ObjectStoreCopyIsBehind
        expr: max(objectstore_cluster_site_wait_seconds{job="objectstore"}) > 3600
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The copy at another site, or this standby, has lacked a change for an hour.
          next: Run `kontiki-objectstore status`, which says up to when it is complete, and why.
      - alert: ObjectStoreCorruption
        expr: increase(objectstore_datanode_corruptions_total{job="objectstore"}[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has found corrupt blocks."
          next: They are repaired from other replicas. Check the health of its disks.
      - alert: ObjectStoreRequestsFail
        expr: >-
          sum(rate(objectstore_s3_requests_total{job="objectstore",status=~"500|503|507"}[5m]))
          > 0.05 * sum(rate(objectstore_s3_requests_total{job="objectstore"}[5m]))
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: More than a twentieth of the S3 requests fail on the server's side.
          next: Run `kontiki-objectstore status`, and read the logs of the gateways.
