# Ships FlyMQ's audit trail to Elasticsearch:   filebeat -c filebeat-flymq.yml
filebeat.inputs:
  - type: filestream
    id: flymq-audit
    # An archive keeps its name for five minutes before it is compressed. With it in the list, no line is missed at midnight.
    paths:
      - /var/lib/flymq/audit/audit.log
      - /var/lib/flymq/audit/audit-*.log
    # Filebeat knows a file by its first bytes, and ignores it until it has them. The default is 1,024. The first event's id is in the first 64.
    prospector.scanner.fingerprint.length: 64
    parsers:
      - ndjson:
          target: flymq.audit
          add_error_key: true
    # The id of an event stays the same when it is sent twice.
    processors:
      - timestamp:
          field: flymq.audit.timestamp
          layouts: ["2006-01-02T15:04:05.999999Z"]
          test: ["2026-03-01T12:30:15.123456Z"]
      - copy_fields:
          fields: [{ from: flymq.audit.id, to: "@metadata._id" }]
          fail_on_error: false

output.elasticsearch:
  hosts: ["http://localhost:9200"]
