# Build from the root of the repository: docker build --file deploy/Dockerfile --tag kontiki .
FROM node:24-bookworm-slim AS package
WORKDIR /source
COPY . .
RUN npm ci --no-audit --no-fund \
  && mkdir /package \
  && npm pack --workspace packages/kontiki --pack-destination /package

FROM node:24-bookworm-slim
COPY --from=package /package /package
RUN npm install --global --no-audit --no-fund /package/kontiki-*.tgz \
  && npm cache clean --force && rm -r /package \
  && install --directory --owner=node --group=node /data
USER node
VOLUME /data
# 6000: members and clients. 9464: metrics and health checks, if kontiki.monitoring.port is set.
EXPOSE 6000 9464
ENTRYPOINT ["kontiki"]
CMD ["--help"]
