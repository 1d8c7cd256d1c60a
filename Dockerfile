# syntax=docker/dockerfile:1
ARG BASE=node:20.20.2-bookworm-slim@sha256:2cf067cfed83d5ea958367df9f966191a942351a2df77d6f0193e162b5febfc0

FROM ${BASE} AS build
WORKDIR /build
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts
COPY tsconfig.json tsconfig.build.json ./
COPY scripts scripts
COPY raft raft
COPY placement placement
COPY src src
COPY console console
RUN npm run build && npm prune --omit=dev

FROM ${BASE}
ENV NODE_ENV=production
WORKDIR /opt/evenkeel
COPY --from=build /build/package.json ./
COPY --from=build /build/node_modules node_modules
COPY --from=build /build/dist dist
COPY examples examples
# Data and keys belong to the user that the process runs as; a volume mounted here takes that over. The process
# writes nowhere else, so the root file system can be read-only.
RUN install -d -o node -g node -m 700 /var/lib/evenkeel /etc/evenkeel
USER node
VOLUME /var/lib/evenkeel
EXPOSE 7401 7501
# Alive, not ready: a node without a quorum must not be restarted for it.
HEALTHCHECK --interval=5s --timeout=3s --start-period=10s --retries=3 \
  CMD ["node", "-e", "fetch('http://127.0.0.1:7401/livez').then((r) => process.exit(r.ok ? 0 : 1), () => process.exit(1))"]
ENTRYPOINT ["/opt/evenkeel/dist/src/main.js"]
CMD ["--help"]
