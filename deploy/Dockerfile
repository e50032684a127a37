# Build from the root of the repository: docker build --file deploy/Dockerfile --tag kontiki .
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
COPY --from=package /package/kontiki-[0-9]*.tgz /package/
RUN npm install --global --no-audit --no-fund --cache /package/cache /package/*.tgz \
  && rm -r /package \
  && install --directory --owner=node --group=node /data
USER node
VOLUME /data
# 6000: members and clients. 9464: metrics and health checks, if kontiki.monitoring.port is set.
EXPOSE 6000 9464
ENTRYPOINT ["kontiki"]
CMD ["--help"]
