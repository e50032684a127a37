# Build from the root of the repository:
#   docker build --file deploy/objectstore/Dockerfile --tag kontiki-objectstore .
FROM node:24-bookworm-slim AS package
WORKDIR /source
COPY . .
RUN npm ci --no-audit --no-fund \
  && mkdir /package \
  && npm pack --workspace packages --pack-destination /package

FROM node:24-bookworm-slim
COPY --from=package /package /package
WORKDIR /opt/kontiki
RUN npm install --no-audit --no-fund /package/*.tgz \
  && npm cache clean --force && rm -r /package \
  && install --directory --owner=node --group=node /data
ENV PATH=/opt/kontiki/node_modules/.bin:$PATH
USER node
VOLUME /data
# 9878: S3. 9854 to 9859: the cluster. 9860: metrics and health checks.
EXPOSE 9878 9854-9860
ENTRYPOINT ["kontiki-objectstore"]
CMD ["start", "--dir=/data", "--s3-host=0.0.0.0"]
