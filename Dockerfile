# The image of ThemisDB. See docs/how-to/deploy.md.
#
#   docker build --tag themisdb .
ARG BASE=node:26-slim

# The package is the same for all architectures.
FROM --platform=$BUILDPLATFORM $BASE AS build
WORKDIR /source
COPY . .
RUN npm run pack -- --out /package

FROM $BASE
RUN apt-get update \
 && apt-get install --yes --no-install-recommends libatomic1 \
 && rm -rf /var/lib/apt/lists/*
WORKDIR /themisdb
RUN --mount=type=bind,from=build,source=/package,target=/package \
    npm install --no-audit --no-fund --ignore-scripts /package/themisdb-[0-9]*.tgz \
 && npm cache clean --force \
 && ln -s /themisdb/node_modules/.bin/themisdb /usr/local/bin/themisdb \
 && useradd --uid 10001 --user-group --no-create-home --home-dir /tmp themisdb \
 && install --directory --owner themisdb --group themisdb /data /certs /backups /secrets
COPY deploy/docker/health-check.mjs ./
USER 10001:10001
VOLUME /data
ENV UV_THREADPOOL_SIZE=8 MALLOC_ARENA_MAX=2 NODE_OPTIONS=--disallow-code-generation-from-strings THEMIS_DATA=/data
EXPOSE 8080 7080
HEALTHCHECK --interval=10s --start-period=5m CMD ["node", "/themisdb/health-check.mjs"]
ENTRYPOINT ["themisdb"]
CMD ["start", "--host", "0.0.0.0"]
