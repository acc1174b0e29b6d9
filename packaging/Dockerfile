# Build from the repository's root: docker build -f packaging/Dockerfile -t fencepost .
# With `--build-arg PROFILE=production`, it has the profile-guided build, which takes 30 to 80 minutes on two cores.

FROM rust:1.100-bookworm AS build
WORKDIR /src
COPY . .
ARG PROFILE=release
RUN if [ "$PROFILE" = production ]; then \
        packaging/with-pgo cargo build --locked --profile production -p fencepost-checker && cp target/*/production/fencepost /usr/local/bin/; \
    else \
        cargo install --locked --profile "$PROFILE" --path checker --bin fencepost --root /usr/local; \
    fi

FROM debian:bookworm-slim
# For an identity provider with a public CA.
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates && rm -rf /var/lib/apt/lists/*
RUN useradd --system --uid 1000 --no-create-home fencepost && install -d -m 700 -o fencepost /var/lib/fencepost
# Without --kafka-env, `serve` uses ./fencepost-data.
RUN ln -s /var/lib/fencepost /fencepost-data
COPY --from=build /usr/local/bin/fencepost /usr/local/bin/
COPY packaging/entrypoint /etc/kafka/docker/run
USER 1000
VOLUME /var/lib/fencepost
ENV KAFKA_LOG_DIRS=/var/lib/fencepost
EXPOSE 9092
ENTRYPOINT ["/etc/kafka/docker/run"]
