# A cluster of one broker, which only programs on this machine reach. `quire config --config /etc/quire/quire.yaml` lists all settings.
# For a cluster of three, replace this file with the one of `quire init` before the first start: a data folder belongs to its first cluster for ever.
dataFolder: /var/lib/quire
