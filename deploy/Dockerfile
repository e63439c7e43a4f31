# An image of a Samsa broker that replaces other Kafka images (docs/guides/operating/docker.md).
#   docker build -t samsa -f deploy/Dockerfile .
#   docker run -p 127.0.0.1:9092:9092 -p 127.0.0.1:8082:8082 -v samsa:/var/lib/samsa samsa
FROM node:26-trixie-slim AS build
WORKDIR /src
COPY . .
RUN node scripts/release.mjs image-root

# `npm run release -- image` puts files that it has built already in the place of this stage.
FROM scratch AS root
COPY --from=build /src/release/image-root/ /

FROM scratch
COPY --from=root /system/ /
COPY --from=root /samsa/ /
LABEL org.opencontainers.image.title=Samsa org.opencontainers.image.licenses=Apache-2.0
LABEL org.opencontainers.image.description="A drop-in Kafka broker that finds the bugs in your application."
ENV PATH=/usr/local/bin:/usr/bin:/bin SAMSA_CACHE_DIR=/usr/local/lib/samsa SAMSA_KAFKA_ENV=true
# The user of the images of Apache Kafka and Confluent, and the group of Bitnami's and of OpenShift, so that their volumes stay usable.
USER 1000:0
WORKDIR /var/lib/samsa
VOLUME /var/lib/samsa
# No EXPOSE: under Podman, Testcontainers for Node would wait for each of those ports to be published.
HEALTHCHECK --interval=10s --timeout=10s --start-period=5m CMD ["samsa-ready"]
ENTRYPOINT ["/usr/local/bin/samsa-entrypoint"]
CMD ["start"]
