# Build from the root of the repository:
#   docker build --file deploy/objectstore/Dockerfile --tag kontiki-objectstore .
ARG BASE=node:26-bookworm-slim

# This stage is the same in both Dockerfiles, so that a builder runs it once.
FROM ${BASE} AS package
WORKDIR /source
COPY . .
RUN npm ci --no-audit --no-fund --ignore-scripts --workspace packages --include-workspace-root \
  && mkdir /package \
  && npm pack --loglevel warn --workspace packages --pack-destination /package \
  && rm -r node_modules packages

FROM ${BASE}
# Scripts for MinIO's image count on curl, and on a `sh` that is bash: it has /dev/tcp, and it lets
# the last command of `sh -c` take its place, so that a stop reaches the server.
RUN apt-get update \
  && apt-get install --yes --no-install-recommends ca-certificates curl tini \
  && rm -rf /var/lib/apt/lists/* \
  && ln --symbolic --force bash /bin/sh
COPY --from=package /package /package
COPY deploy/objectstore/image /opt/kontiki/image
# A new volume gets the mode of the folder below it, and 0777 lets any --user write to it. The
# server must be able to enter root's home to reload the certificates in it.
RUN cd /opt/kontiki \
  && npm install --no-audit --no-fund --cache /package/cache /package/*.tgz \
  && rm -r /package \
  && chmod 0755 image image/* ~ \
  && mkdir --parents /opt/bin \
  && ln --symbolic --force "$PWD"/image/* /usr/bin \
  && ln --symbolic --force "$PWD"/image/* "$PWD"/node_modules/.bin/kontiki* /usr/local/bin \
  && ln --symbolic "$PWD"/image/minio /opt/bin \
  && install --directory --owner=node --group=node --mode=0777 /data /export /bitnami/minio/data
# There is no USER. A node starts as root, makes its folders writable, and then becomes this user.
ENV KONTIKI_RUN_AS=1000:1000
VOLUME /data
# 9878: S3. 9854 to 9859: the cluster. 9860: metrics and health checks. 9000: S3 of `server`.
EXPOSE 9000 9878 9854-9860
ENTRYPOINT ["/usr/bin/docker-entrypoint.sh"]
