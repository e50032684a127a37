# Three members on one machine, for a trial: docker compose --file deploy/compose.yaml up --build
x-member: &member
  image: kontiki
  restart: unless-stopped
  # A graceful stop transfers leadership and may wait for the state machine.
  stop_grace_period: 90s
  healthcheck:
    test:
      - CMD
      - node
      - --eval
      - "fetch('http://127.0.0.1:9464/readyz').then(({ ok }) => process.exit(ok ? 0 : 1))"
    interval: 5s

services:
  n1:
    <<: *member
    # Only one service builds: Compose can fail if several build the same tag.
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    command:
      - server
      - --id=n1
      - --peers=n1:n1:6000,n2:n2:6000,n3:n3:6000
      - --stateMachine=store
      - --storage=/data
      - --define=kontiki.monitoring.port=9464
      # Without snapshots, the log grows forever.
      - --define=raft.server.snapshot.auto.trigger.enabled=true
      - --define=raft.server.snapshot.auto.trigger.threshold=100000
      - --define=raft.server.snapshot.retention.file.num=2
      - --define=raft.server.log.purge.upto.snapshot.index=true
    volumes: ["n1:/data"]
  n2:
    <<: *member
    pull_policy: never
    command:
      - server
      - --id=n2
      - --peers=n1:n1:6000,n2:n2:6000,n3:n3:6000
      - --stateMachine=store
      - --storage=/data
      - --define=kontiki.monitoring.port=9464
      # Without snapshots, the log grows forever.
      - --define=raft.server.snapshot.auto.trigger.enabled=true
      - --define=raft.server.snapshot.auto.trigger.threshold=100000
      - --define=raft.server.snapshot.retention.file.num=2
      - --define=raft.server.log.purge.upto.snapshot.index=true
    volumes: ["n2:/data"]
  n3:
    <<: *member
    pull_policy: never
    command:
      - server
      - --id=n3
      - --peers=n1:n1:6000,n2:n2:6000,n3:n3:6000
      - --stateMachine=store
      - --storage=/data
      - --define=kontiki.monitoring.port=9464
      # Without snapshots, the log grows forever.
      - --define=raft.server.snapshot.auto.trigger.enabled=true
      - --define=raft.server.snapshot.auto.trigger.threshold=100000
      - --define=raft.server.snapshot.retention.file.num=2
      - --define=raft.server.log.purge.upto.snapshot.index=true
    volumes: ["n3:/data"]

volumes:
  n1:
  n2:
  n3:
