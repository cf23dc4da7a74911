# Three images from one file: `deployed` (the default) runs learners and peers, and `study` runs a seeded round for
# comparison. With KIND=shard, `deployed` is the small image of shards.
# The context is the folder `image` that `p2p-labeldp deploy` writes. configs/deploy/build-image adds wheels to it.
ARG BASE=python:3.14-slim

# The package has a layer apart from its dependencies, so that a change of its code needs no download and little space.
FROM ${BASE} AS dependencies
COPY dependencies /dependencies
ARG KIND=full
ARG PIP_INDEX_URL
ARG PIP_TRUSTED_HOST
RUN sh /dependencies/install "$KIND"

# It is installed without pip, which would need a build tool from an index.
# The first process of a container loses a signal for which it has no handler. So the program begins with a handler that
# ends it at SIGTERM, as any other process would end. Only the learner of Compose blocks the signal instead, until
# cli/compose_stop.py handles it. A stop during the container's start comes sooner than Python's first line, so `env`
# blocks the signal even before, if the base has coreutils 8.31 or later.
FROM ${BASE} AS package
COPY p2p_labeldp /source/p2p_labeldp
RUN site=/opt/p2p/lib/python$(python3 -c 'import sysconfig; print(sysconfig.get_python_version())')/site-packages \
    && mkdir -p /opt/p2p/bin "$site" && mv /source/p2p_labeldp "$site" && cd "$site" \
    && version=$(python3 -c 'import p2p_labeldp; print(p2p_labeldp.__version__)') \
    && mkdir "p2p_labeldp-$version.dist-info" \
    && printf 'Metadata-Version: 2.1\nName: p2p-labeldp\nVersion: %s\n' "$version" > "p2p_labeldp-$version.dist-info/METADATA" \
    && blocking=$(/usr/bin/env --block-signal=TERM echo '/usr/bin/env -S --block-signal=TERM ' || true) \
    && printf '%s\n' "#!$blocking/opt/p2p/bin/python" 'import _signal, os, sys' \
        '_signal.signal(_signal.SIGTERM, lambda number, frame: os._exit(128 + number))' \
        'in_compose = sys.argv[1:2] == ["learner"] and "P2P_LABELDP_CONTINUE" in os.environ' \
        '_signal.pthread_sigmask(_signal.SIG_BLOCK if in_compose else _signal.SIG_UNBLOCK, [_signal.SIGTERM])' \
        'from p2p_labeldp.cli import main' 'raise SystemExit(main())' > /opt/p2p/bin/p2p-labeldp \
    && python3 -m compileall -q -j 0 "$site" \
    && chmod -R a+rX /opt/p2p && chmod a+x /opt/p2p/bin/p2p-labeldp

FROM ${BASE} AS runtime
# The official images of Python lack the compiled standard library, and a read-only container cannot keep what it
# compiles. Every start would then compile its imports again.
RUN python3 -m compileall -q -j 0 -x '/(tests?|idle_test|site-packages)/' \
    "$(python3 -c 'import sysconfig; print(sysconfig.get_path("stdlib"))')"
# Whoever runs it may bring a user of their own, to read secrets that are readable by that user alone; so the one folder
# that is written to is open to all. In a container there is nobody else.
RUN echo 'p2p:x:10001:10001::/state:/usr/sbin/nologin' >> /etc/passwd && echo 'p2p:x:10001:' >> /etc/group \
    && mkdir -m 1777 /state
COPY --from=dependencies /opt/p2p /opt/p2p
COPY --from=package /opt/p2p /opt/p2p
ENV PATH=/opt/p2p/bin:$PATH PYTHONUNBUFFERED=1 PYTHONDONTWRITEBYTECODE=1 OMP_NUM_THREADS=1 OPENBLAS_NUM_THREADS=1 \
    MPLCONFIGDIR=/tmp HOME=/tmp XDG_STATE_HOME=/state P2P_LABELDP_CONTAINER=1
USER 10001:10001
WORKDIR /state
VOLUME /state

# Its entry point takes the seed; it protects nothing.
FROM runtime AS study
ENTRYPOINT ["python", "-m", "p2p_labeldp.engines.processes.single_party"]

FROM runtime AS deployed
# The operator's listener, where there is one; `deploy` has it listen inside the container only.
# The check takes its CPU time from the party, so it uses _socket, which is much cheaper to import than http.client.
HEALTHCHECK --interval=30s --timeout=60s --start-period=120s --retries=3 \
    CMD ["python", "-IS", "-c", "import _socket; s = _socket.socket(); s.settimeout(30); s.connect(('127.0.0.1', 7900)); s.sendall(b'GET /healthz HTTP/1.0\\r\\n\\r\\n'); raise SystemExit(b' 200 ' not in s.recv(1024))"]
ENTRYPOINT ["p2p-labeldp"]
CMD ["--help"]
