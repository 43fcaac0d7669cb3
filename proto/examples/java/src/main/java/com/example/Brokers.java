package com.example;

import io.grpc.EquivalentAddressGroup;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.NameResolver;
import io.grpc.NameResolverProvider;
import io.grpc.NameResolverRegistry;
import io.grpc.StatusOr;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** Resolves targets with several brokers, such as brokers:///host1:9701,host2:9701. */
final class Brokers extends NameResolverProvider {
  static {
    NameResolverRegistry.getDefaultRegistry().register(new Brokers());
  }

  /** Returns a channel to the brokers that answer, from a list of addresses separated by commas. */
  static ManagedChannel connect(String addresses) {
    return Grpc.newChannelBuilder("brokers:///" + addresses, InsecureChannelCredentials.create())
        // The default policy would wait for a frozen broker that still accepts connections.
        .defaultLoadBalancingPolicy("round_robin")
        // The pings detect a silent broker within 15 seconds. Without them, a stream would wait for it forever.
        .keepAliveTime(10, TimeUnit.SECONDS)
        .keepAliveTimeout(5, TimeUnit.SECONDS)
        .build();
  }

  @Override
  public String getDefaultScheme() {
    return "brokers";
  }

  @Override
  public NameResolver newNameResolver(URI target, NameResolver.Args args) {
    if (!getDefaultScheme().equals(target.getScheme())) return null;
    List<EquivalentAddressGroup> brokers =
        Arrays.stream(target.getPath().substring(1).split(","))
            .map(broker -> URI.create("grpc://" + broker))
            .map(broker -> new EquivalentAddressGroup(new InetSocketAddress(broker.getHost(), broker.getPort())))
            .toList();
    return new NameResolver() {
      @Override
      public String getServiceAuthority() {
        return "quire";
      }

      @Override
      public void start(Listener2 listener) {
        listener.onResult(ResolutionResult.newBuilder().setAddressesOrError(StatusOr.fromValue(brokers)).build());
      }

      @Override
      public void shutdown() {}
    };
  }

  @Override
  protected boolean isAvailable() {
    return true;
  }

  @Override
  protected int priority() {
    return 5;
  }
}
