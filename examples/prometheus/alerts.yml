# Prometheus alert rules for a gateway scraped as job "counterfoil". See docs/guide/audit.md#monitoring.
groups:
  - name: counterfoil
    rules:
      - alert: GatewayDown
        expr: up{job="counterfoil"} == 0 or absent(up{job="counterfoil"})
        for: 2m
        annotations: {summary: "The gateway is down or cannot be scraped"}
      - alert: StoreFailing
        expr: increase(counterfoil_store_failures_total[5m]) > 0
        annotations: {summary: "The store cannot commit and writes are being rejected; check the disk"}
      - alert: ReloadRefused
        expr: counterfoil_reload_refused == 1
        for: 5m
        annotations: {summary: "The gateway refused its edited configuration and may fail to restart; run counterfoil status"}
      - alert: ConnectionLimitReached
        expr: increase(counterfoil_connections_refused_total[5m]) > 0
        annotations: {summary: "The gateway has reached limits.max_connections"}
      - alert: UnknownOutcomes
        expr: counterfoil_operations_needing_operator > 0
        for: 15m
        annotations: {summary: "Operations need resolving; run counterfoil op list --needs-operator"}
      - alert: QueueGrowing
        expr: delta(counterfoil_operations_open{state="queued"}[10m]) > 0
        for: 30m
        annotations: {summary: "Queued operations are accumulating; check the upstream and counterfoil op locks"}
      - alert: UpstreamUnavailable
        expr: rate(counterfoil_requests_total{outcome="not_sent"}[5m]) > 0
        for: 10m
        annotations: {summary: "The upstream is unreachable or keeps rejecting requests"}
      - alert: UpstreamPaused
        # The counter shows a pause that began and ended between two scrapes.
        expr: >-
          max by (job, upstream) (counterfoil_upstream_paused + increase(counterfoil_upstream_pauses_total[5m])) > 0
        annotations: {summary: "Writes to {{ $labels.upstream }} were paused in the last 5 minutes; run counterfoil status"}
      - alert: UnknownOutcomeRateHigh
        # A pause keeps unknown outcomes few, so the writes that it refused count towards the share.
        expr: >-
          sum by (job, upstream) (increase(counterfoil_upstream_unknown_total[5m])) >= 3 and
          sum by (job, upstream) (rate(counterfoil_upstream_unknown_total[5m]) + rate(counterfoil_upstream_paused_requests_total[5m])) /
          sum by (job, upstream) (rate(counterfoil_upstream_attempts_total[5m]) + rate(counterfoil_upstream_paused_requests_total[5m])) > 0.05
        annotations: {summary: "Over 5% of writes to {{ $labels.upstream }} have an unknown outcome or are paused; check the upstream"}
      - alert: CapNearlyUsed
        expr: max by (job, action, per, unit) (counterfoil_cap_used / counterfoil_cap_limit) >= 0.8
        annotations: {summary: "An account has used 80% of the cap of {{ $labels.action }} on {{ $labels.unit }} per {{ $labels.per }}; see Caps in the console"}
      - alert: CapRefusingWrites
        expr: sum by (job) (increase(counterfoil_problems_total{problem="cap-exceeded"}[10m])) > 0
        annotations: {summary: "A cap refused writes in the last 10 minutes; see Caps in the console, and check that account's writes"}
      - alert: ApprovalOverdue
        expr: counterfoil_approval_oldest_age_seconds > 900
        annotations: {summary: "An approval request has been pending for over 15 minutes"}
      - alert: ApprovalWebhookFailing
        expr: >-
          counterfoil_notices_waiting > 0 and ignoring (result)
          increase(counterfoil_notice_tries_total{result="not_taken"}[10m]) > 0
        for: 10m
        annotations: {summary: "Webhooks to notify.url are failing; search the log for notice-not-taken"}
      - alert: AuditLogNotSigned
        expr: >-
          counterfoil_audit_sealer_stopped == 1 or
          (counterfoil_audit_entries_total > counterfoil_audit_entries_published_total
          and time() - counterfoil_audit_checkpoint_timestamp_seconds > 300)
        for: 5m
        annotations: {summary: "Audit entries are unsigned; search the log for audit_not_sealed and audit_broken"}
      - alert: AuditCheckpointUploadFailing
        expr: counterfoil_audit_places_failing > 0
        for: 30m
        annotations: {summary: "An anchor or witness is failing; search the log for audit_anchor and audit_witness"}
      - alert: AuditVerificationFailed
        expr: counterfoil_audit_verification_bad == 1
        annotations: {summary: "The audit log failed verification; preserve the data directory and see audit_verified in the log"}
      - alert: RepeatedAuthenticationFailures
        expr: increase(counterfoil_authentication_put_off_total[10m]) > 0
        annotations: {summary: "A client is guessing credentials or using a revoked API key"}
