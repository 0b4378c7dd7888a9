# Two images, from the sources. They need nothing but Docker, and build for x86-64 and ARM64.
#
#   docker build -f deploy/docker/Dockerfile -t coppice .                        # all programs
#   docker build -f deploy/docker/Dockerfile --target agent -t coppice-agent .   # only agent and join
#
# With --build-arg WARM_UP=true, programs start in half the time. That adds about 90 s to the build,
# and 230 MB to the image.

# The compiler never runs under emulation. Only the native libraries differ between processors.
FROM --platform=$BUILDPLATFORM eclipse-temurin:25-jdk AS build
WORKDIR /src
ARG TARGETARCH
# Libraries stay in a cache. The mount is writable, but only what is moved out of it is kept.
RUN --mount=type=bind,target=/src,rw --mount=type=cache,target=/root/.m2,sharing=locked \
    case $TARGETARCH in \
      amd64) platform=linux-x86_64 other=linux-arm64 ;; \
      arm64) platform=linux-arm64 other=linux-x86_64 ;; \
      *) echo "Coppice does not run on $TARGETARCH: take amd64 or arm64." >&2; exit 1 ;; \
    esac && \
    sh mvnw --batch-mode --no-transfer-progress package -pl cli/console -am -Dmaven.test.skip \
      -P "notices,$platform,!$other" -Djavacpp.platform=$platform && \
    mkdir /built && mv federation/partner/target/class-path /built && \
    cd cli/console/target && mv lib notices coppice-console-*.jar /built

FROM eclipse-temurin:25-jdk AS parts
COPY --chmod=755 coppice deploy/docker/image/ /opt/coppice/
COPY --chmod=755 cli/console/jvm /opt/coppice/jvm
RUN --mount=from=build,source=/built,target=/built \
    /opt/coppice/unpack /built /built/class-path /opt/coppice && /opt/coppice/system
# The native libraries come from the jars that are named after Linux.
RUN --mount=from=build,source=/built,target=/built --mount=type=bind,source=deploy/notices,target=/scripts \
    cd /opt/coppice && bash /scripts/write /built /notices/agent app/*.jar lib/*.jar /system && \
    bash /scripts/write /built /notices/all app/*.jar lib/*.jar more/*.jar /built/lib/*-linux-*.jar /system /tools
ARG WARM_UP=false
ARG BUILDARCH TARGETARCH
RUN --mount=type=bind,source=data,target=/data mkdir /opt/coppice/aot && \
    case $WARM_UP in \
      true) if [ "$BUILDARCH" = "$TARGETARCH" ]; then /opt/coppice/warm-up; else echo "No warm-up under emulation."; fi ;; \
      false) ;; \
      *) echo "WARM_UP is '$WARM_UP'; it must be true or false." >&2; exit 1 ;; \
    esac

FROM scratch AS agent
COPY --from=parts /system /
ENV LANG=C.UTF-8 PATH=/opt/coppice:/bin
USER 10001:10001
WORKDIR /var/lib/coppice
ENTRYPOINT ["/opt/coppice/coppice"]
# What changes least comes first.
COPY --from=parts /opt/coppice/jre /opt/coppice/jre
COPY --from=parts /opt/coppice/lib /opt/coppice/lib
COPY --from=parts /opt/coppice/app /opt/coppice/app
COPY --from=parts /opt/coppice/jvm /opt/coppice/jvm
COPY --from=parts /opt/coppice/coppice /opt/coppice/jars.txt /notices/agent/* /opt/coppice/
COPY --chmod=644 LICENSE /opt/coppice/

FROM agent
COPY --from=parts /tools /
COPY --from=parts /opt/coppice/native /opt/coppice/native
COPY --from=parts /opt/coppice/more /opt/coppice/more
COPY --from=parts /opt/coppice/aot /opt/coppice/aot
COPY --from=parts /notices/all/* /opt/coppice/
COPY --chown=10001:10001 data/mnist /opt/coppice/data/mnist
