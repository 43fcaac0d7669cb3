# The image of Quire: docker build --tag quire:0.6.0 .
# docs/operate/deployment.md describes it.
ARG BASE_IMAGE=docker.io/library/node:26-bookworm-slim

FROM ${BASE_IMAGE} AS build
WORKDIR /source
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts
COPY . .
RUN mkdir /packed && npm pack --silent --pack-destination /packed && node scripts/install-tarball.mjs /packed/*.tgz /opt/quire

FROM ${BASE_IMAGE}
LABEL org.opencontainers.image.title="Quire" \
      org.opencontainers.image.description="A replicated message broker" \
      org.opencontainers.image.licenses="Apache-2.0"
# The group root may write too, because OpenShift runs containers with this group and any user.
RUN echo "quire:x:9701:9701::/var/lib/quire:/usr/sbin/nologin" >> /etc/passwd && echo "quire:x:9701:" >> /etc/group && \
    install -d -o quire -g root -m 770 /var/lib/quire /var/log/quire
COPY --from=build /opt/quire /opt/quire
COPY deploy/image/quire /usr/local/bin/quire
COPY deploy/image/quire.yaml /etc/quire/quire.yaml
ENV NODE_ENV=production QUIRE_CONFIG=/etc/quire/quire.yaml
# Numbers, because Kubernetes cannot tell from a name that the user is not root.
USER 9701:9701
VOLUME /var/lib/quire
# Clients, other brokers, and the console with metrics and probes.
EXPOSE 9701 9801 9601
HEALTHCHECK --interval=10s --timeout=10s --start-period=60s --retries=3 CMD ["sh", "-c", "quire health || exit 1"]
ENTRYPOINT ["quire"]
CMD ["server"]
