# Two images, made of what ./mvnw package has left in console/target. Nothing is compiled or downloaded here.
#
#   docker compose build                                                  # coppice: all programs
#   docker build -f docker/Dockerfile --target agent -t coppice-agent .   # agents and keepers only

FROM eclipse-temurin:25-jdk AS parts
COPY docker/image/ /opt/coppice/
RUN --mount=type=bind,source=console/target,target=/target \
    --mount=type=bind,source=keeper/target,target=/keeper \
    /opt/coppice/unpack /target /keeper/class-path /opt/coppice && /opt/coppice/system
RUN --mount=type=bind,source=data,target=/data /opt/coppice/warm-up

FROM scratch AS agent
COPY --from=parts /system /
ENV LANG=C.UTF-8
USER 10001:10001
WORKDIR /var/lib/coppice
ENTRYPOINT ["/opt/coppice/start"]
# What changes least comes first.
COPY --from=parts /opt/coppice/jre /opt/coppice/jre
COPY --from=parts /opt/coppice/lib /opt/coppice/lib
COPY --from=parts /opt/coppice/app /opt/coppice/app
COPY docker/image/start /opt/coppice/

FROM agent
COPY --from=parts /opt/coppice/native /opt/coppice/native
COPY --from=parts /opt/coppice/more /opt/coppice/more
COPY --from=parts /opt/coppice/aot /opt/coppice/aot
