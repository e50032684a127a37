# Prometheus alerts for servers of the library. The object store has its own, in objectstore/.
groups:
  - name: kontiki
    rules:
      - alert: KontikiStateDiffers
        expr: kontiki_group_state_differs == 1
        labels: { severity: critical }
        annotations:
          summary: "The state of {{ $labels.instance }} differs from that of other members."
          next: Run `kontiki doctor`, and follow docs/differing-states.md.
      - alert: KontikiMemberStalled
        expr: kontiki_group_is_stalled == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not store, commit or apply its next entry."
          next: Run `kontiki doctor`, which names the step that hangs.
