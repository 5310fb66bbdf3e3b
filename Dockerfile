# docker build -t themisdb .
# docker run --network host --volume themisdb:/data themisdb
#
# Without certificates (see `themisdb secure`) the server listens only on loopback, so it needs the host's network.
FROM node:24-slim AS build
WORKDIR /source
COPY . .
RUN npm run pack -- --out /package

FROM node:24-slim
RUN apt-get update \
 && apt-get install --yes --no-install-recommends libatomic1 \
 && rm -rf /var/lib/apt/lists/*
WORKDIR /themisdb
RUN --mount=type=bind,from=build,source=/package,target=/package \
    npm install --no-audit --no-fund /package/*.tgz \
 && mkdir /data && chown node /data
USER node
VOLUME /data
ENV UV_THREADPOOL_SIZE=8
ENTRYPOINT ["node_modules/.bin/themisdb"]
CMD ["start", "--data", "/data"]
