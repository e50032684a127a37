# Three nodes on one machine, for a trial. S3 is on the ports 9878, 9879 and 9880. Set
# KONTIKI_ACCESS_KEY and KONTIKI_SECRET_KEY, then run:
#   docker compose --file deploy/objectstore/compose.yaml up --build
x-node: &node
  image: kontiki-objectstore
  restart: unless-stopped
  stop_grace_period: 60s
  environment:
    KONTIKI_ACCESS_KEY: ${KONTIKI_ACCESS_KEY:?choose an access key}
    KONTIKI_SECRET_KEY: ${KONTIKI_SECRET_KEY:?choose a secret key}
  healthcheck:
    test:
      - CMD
      - node
      - --eval
      - "fetch('http://127.0.0.1:9860/readyz').then(({ ok }) => process.exit(ok ? 0 : 1))"
    interval: 5s

services:
  store1:
    <<: *node
    # Only one service builds: Compose can fail if several build the same tag.
    build:
      context: ../..
      dockerfile: deploy/objectstore/Dockerfile
    command:
      - start
      - --dir=/data
      - --address=store1:9854
      - --peers=store1:9854,store2:9854,store3:9854
      - --bind=0.0.0.0
      # The cluster ports are not published. Between machines, use the --tls-* options instead.
      - --insecure
      - --s3-host=0.0.0.0
      - --bucket=my-bucket
    ports: ["127.0.0.1:9878:9878"]
    volumes: ["store1:/data"]
  store2:
    <<: *node
    pull_policy: never
    command:
      - start
      - --dir=/data
      - --address=store2:9854
      - --peers=store1:9854,store2:9854,store3:9854
      - --bind=0.0.0.0
      # The cluster ports are not published. Between machines, use the --tls-* options instead.
      - --insecure
      - --s3-host=0.0.0.0
      - --bucket=my-bucket
    ports: ["127.0.0.1:9879:9878"]
    volumes: ["store2:/data"]
  store3:
    <<: *node
    pull_policy: never
    command:
      - start
      - --dir=/data
      - --address=store3:9854
      - --peers=store1:9854,store2:9854,store3:9854
      - --bind=0.0.0.0
      # The cluster ports are not published. Between machines, use the --tls-* options instead.
      - --insecure
      - --s3-host=0.0.0.0
      - --bucket=my-bucket
    ports: ["127.0.0.1:9880:9878"]
    volumes: ["store3:/data"]

volumes:
  store1:
  store2:
  store3:
