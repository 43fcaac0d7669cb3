# Settings of the image: a cluster of one broker, without TLS and logins, for programs on the container's host.
# QUIRE_… variables override them. A broker's folder of `quire init`, mounted at /etc/quire, replaces them.
dataFolder: /var/lib/quire
listen: 0.0.0.0:9701
advertise: localhost:9701
http:
  listen: 0.0.0.0:9601
