# check=skip=ReservedStageName

# docker build -t apex-kv .                    with a shell
# docker build -t apex-kv --target scratch .   only the executable
# docker run -p 127.0.0.1:7001:7001 -v apex-kv:/data apex-kv --id 1 --port 7001
#
# Debian drops old package versions, so they are not pinned.
# hadolint global ignore=DL3008,DL3063

FROM mambaorg/micromamba:2 AS micromamba

FROM node:26-trixie-slim AS build
# Debian's GCC and CMake are too old, so they come from conda-forge.
COPY --from=micromamba /bin/micromamba /usr/local/bin/micromamba
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates make \
  && micromamba create -y -p /opt/toolchain --override-channels -c conda-forge gxx=16 binutils cmake=4.4
ENV PATH=/usr/local/bin:/usr/bin:/bin:/opt/toolchain/bin
WORKDIR /src
COPY . .
RUN scripts/release.sh --host && mkdir /empty

FROM scratch AS scratch
COPY --from=build /src/dist/kv /usr/local/bin/kv
COPY --from=build /src/dist/kv-licenses.txt /usr/share/doc/apex-kv/licenses.txt
COPY --from=build --chown=10001:10001 /empty /data
ENV PATH=/usr/local/bin APEX_LISTEN=:: APEX_PORT=7001 APEX_WAL_DIR=/data
USER 10001:10001
VOLUME /data
EXPOSE 7001 8001/udp 9001
HEALTHCHECK --interval=5s --timeout=5s --start-period=30s CMD ["kv", "healthcheck"]
ENTRYPOINT ["kv"]
CMD ["serve"]

# The last stage is the default.
FROM debian:trixie-slim
# e2fsprogs has chattr, with which a node turns off copy-on-write on btrfs.
# With libatomic1, kv uses this system's libraries instead of those that it carries.
RUN apt-get update \
  && apt-get install -y --no-install-recommends e2fsprogs libatomic1 \
  && rm -rf /var/lib/apt/lists/* \
  && useradd --uid 10001 --no-create-home --shell /usr/sbin/nologin apex-kv \
  && install -d -o apex-kv -g apex-kv /data
COPY --from=build /src/dist/kv /usr/local/bin/kv
COPY --from=build /src/dist/kv-licenses.txt /usr/share/doc/apex-kv/licenses.txt
ENV APEX_LISTEN=:: APEX_PORT=7001 APEX_WAL_DIR=/data
USER 10001:10001
VOLUME /data
EXPOSE 7001 8001/udp 9001
HEALTHCHECK --interval=5s --timeout=5s --start-period=30s \
  CMD ["sh", "-c", "kv healthcheck 127.0.0.1:$APEX_PORT"]
# No shell and no init: kv handles SIGTERM itself and leaves no child processes.
ENTRYPOINT ["kv"]
CMD ["serve"]
