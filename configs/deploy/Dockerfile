# Three images from one file: `deployed` (the default) runs learners and peers, and `study` runs a seeded round for
# comparison. With the PACKAGES of peer-requirements.txt, `deployed` is the small image of shards.
# The context is a wheelhouse, so that a build fetches nothing: configs/deploy/build-image makes all three.
ARG BASE=python:3.11-slim

FROM ${BASE} AS build
RUN python3 -m venv /opt/p2p
COPY wheels /wheels
COPY peer-requirements.txt /
ARG PACKAGES
RUN /opt/p2p/bin/pip install --quiet --no-index --find-links /wheels $PACKAGES p2p-labeldp \
    && /opt/p2p/bin/pip uninstall --quiet --yes pip setuptools \
    && find /opt/p2p -type d -name tests -prune -exec rm -rf {} + \
    && /opt/p2p/bin/python -m compileall -q -j 0 /opt/p2p/lib

FROM ${BASE} AS runtime
# The official images of Python lack the compiled standard library, and a read-only container cannot keep what it
# compiles. Every health check would then compile its imports again, and under load it would run into its timeout.
RUN python3 -m compileall -q -j 0 -x '/(tests?|idle_test|site-packages)/' \
    "$(python3 -c 'import sysconfig; print(sysconfig.get_path("stdlib"))')"
COPY --from=build /opt/p2p /opt/p2p
# Whoever runs it may bring a user of their own, to read secrets that are readable by that user alone; so the one folder
# that is written to is open to all. In a container there is nobody else.
RUN echo 'p2p:x:10001:10001::/state:/usr/sbin/nologin' >> /etc/passwd && echo 'p2p:x:10001:' >> /etc/group \
    && mkdir -m 1777 /state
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
HEALTHCHECK --interval=30s --timeout=10s --start-period=120s --retries=3 \
    CMD ["python", "-IS", "-c", "import http.client as h; c = h.HTTPConnection('127.0.0.1', 7900, 5); c.request('GET', '/healthz'); raise SystemExit(c.getresponse().status != 200)"]
ENTRYPOINT ["p2p-labeldp"]
CMD ["--help"]
