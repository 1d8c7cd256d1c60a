# syntax=docker/dockerfile:1
# Pinned by tag. To pin a digest, build with --build-arg BASE=node:TAG@sha256:DIGEST.
ARG BASE=node:26.15.1-bookworm-slim

FROM ${BASE} AS build
WORKDIR /build
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY LICENSE tsconfig.json ./
COPY examples/lopsided.json examples/
COPY scripts scripts
COPY raft raft
COPY placement placement
COPY src src
COPY console console
# The console shows the guides.
COPY docs/guides docs/guides
# The steps of `npm run build` that make the program. The image does not need the library.
RUN node scripts/bundle.mjs && node_modules/.bin/vite build console && node scripts/sbom.mjs
# The bundle contains its packages, apart from these: native code with its loaders, and yaml, which loads on demand.
RUN mkdir -p /image/bin \
  && cp -r --parents LICENSE package.json dist examples \
    node_modules/classic-level/LICENSE node_modules/classic-level/package.json \
    node_modules/classic-level/binding.js node_modules/classic-level/prebuilds node_modules/node-gyp-build \
    node_modules/msgpackr-extract node_modules/@msgpackr-extract \
    node_modules/node-gyp-build-optional-packages node_modules/detect-libc \
    node_modules/yaml /image \
  && ln -s ../dist/src/main.js /image/bin/evenkeel \
  && chmod -R a+rX /image

FROM ${BASE}
LABEL org.opencontainers.image.title=evenkeel org.opencontainers.image.licenses=Apache-2.0
ENV NODE_ENV=production PATH=/opt/evenkeel/bin:${PATH}
# Each thread's heap may grow to this share of the container's memory limit. It does not limit their sum.
ENV NODE_OPTIONS=--max-old-space-size-percentage=75
COPY --from=build /image /opt/evenkeel
WORKDIR /opt/evenkeel
# Data and keys belong to the user that the process runs as; a volume mounted here takes that over. A node writes
# nowhere else, so the root file system can be read-only.
RUN install -d -o 1000 -g 1000 -m 700 /var/lib/evenkeel /etc/evenkeel
# A number, so that Kubernetes can verify `runAsNonRoot`.
USER 1000:1000
VOLUME /var/lib/evenkeel
EXPOSE 7401 7501
# Alive, not ready: a node without a quorum must not be restarted for it.
HEALTHCHECK --interval=5s --timeout=3s --start-period=10s --retries=3 \
  CMD ["node", "-e", "fetch('http://127.0.0.1:7401/livez').then((r) => process.exit(r.ok ? 0 : 1), () => process.exit(1))"]
ENTRYPOINT ["/opt/evenkeel/dist/src/main.js"]
CMD ["--help"]
