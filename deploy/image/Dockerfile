# docker build -t millrace -f deploy/image/Dockerfile .
FROM golang:1.27 AS build
WORKDIR /src
COPY . .
RUN deploy/image/root /image && mkdir /data

FROM scratch
COPY --from=build /image /
# /image must not contain data: COPY changes the owner only of a directory that it creates.
COPY --from=build --chown=65532:65532 /data /data
USER 65532:65532
WORKDIR /data
VOLUME /data
EXPOSE 6379 7379 8379
ENV MILLRACE_ADDR=:6379
ENV MILLRACE_DIR=/data
ENV MILLRACE_MAXMEMORY=75%
HEALTHCHECK --interval=10s --timeout=6s --start-period=1m CMD ["/millrace", "health", "--alive"]
STOPSIGNAL SIGTERM
ENTRYPOINT ["/millrace"]
CMD ["serve"]
