import java.io.OutputStream;
import org.apache.rocketmq.broker.BrokerStartup;
import org.apache.rocketmq.namesrv.NamesrvStartup;
import org.apache.rocketmq.proxy.ProxyStartup;

/** Runs the name server, a broker and its proxy in one process, or only a broker for the argument `replica`, until the standard input ends. */
public class RocketmqServer {
  public static void main(String[] args) throws Exception {
    if (args[0].equals("replica")) {
      BrokerStartup.main(new String[] {"-c", "conf/broker.conf", "-n", "127.0.0.1:9876"});
    } else {
      var routes = NamesrvStartup.main0(new String[0]).getRouteInfoManager();
      ProxyStartup.main(new String[] {"-pm", "local", "-n", "127.0.0.1:9876"});
      while (routes.getAllTopicList().getTopicList().isEmpty()) Thread.sleep(100);
    }
    System.out.println("ready");
    System.in.transferTo(OutputStream.nullOutputStream());
    Runtime.getRuntime().halt(0);
  }
}
