# Images that behave as the official ones of the same names, as far as the tutorial needs that.
FROM scratch AS debian
ADD debian.tar /
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive

FROM debian AS postgres
RUN mkdir /etc/postgresql-common && echo create_main_cluster = false >/etc/postgresql-common/createcluster.conf \
    && apt-get update -qq && apt-get install -qq --no-install-recommends -o Dpkg::Options::=--force-confold postgresql-15 gosu \
    && rm -r /var/lib/apt/lists /var/cache/apt
COPY start-postgres.sh /usr/local/bin/
ENV PATH=$PATH:/usr/lib/postgresql/15/bin PGDATA=/var/lib/postgresql/data
VOLUME /var/lib/postgresql/data
STOPSIGNAL SIGINT
CMD ["start-postgres.sh"]

FROM debian AS redis
RUN apt-get update -qq && apt-get install -qq --no-install-recommends redis-server gosu tini
VOLUME /data
WORKDIR /data
ENTRYPOINT ["tini", "--", "sh", "-ec", "chown -R redis .; exec gosu redis \"$@\" --protected-mode no", "start"]
CMD ["redis-server"]
