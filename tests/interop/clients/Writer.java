// Writes with HttpURLConnection, HttpClient, OkHttp or Apache HttpClient. See line_client.py.
import java.io.*;
import java.net.*;
import java.net.http.*;
import java.nio.file.Files;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.util.*;
import javax.net.ssl.*;

class Writer {
    static final String BODY = "{\"amount\":1}";
    static URI proxy;
    static X509TrustManager trustManager;

    static void useProxy() throws Exception {
        proxy = URI.create(System.getenv("HTTPS_PROXY"));
        for (var scheme : List.of("http", "https")) {
            System.setProperty(scheme + ".proxyHost", proxy.getHost());
            System.setProperty(scheme + ".proxyPort", "" + proxy.getPort());
        }
        System.setProperty("jdk.http.auth.tunneling.disabledSchemes", "");
        Authenticator.setDefault(new Authenticator() {
            protected PasswordAuthentication getPasswordAuthentication() {
                var pair = proxy.getUserInfo().split(":");
                return getRequestorType() == RequestorType.PROXY
                    ? new PasswordAuthentication(pair[0], pair[1].toCharArray()) : null;
            }
        });
    }

    static void useRoots() throws Exception {
        var roots = KeyStore.getInstance("JKS");
        roots.load(null, null);
        for (var root : CertificateFactory.getInstance("X.509")
                .generateCertificates(new FileInputStream(System.getenv("SSL_CERT_FILE"))))
            roots.setCertificateEntry("root" + roots.size(), root);
        var trust = TrustManagerFactory.getInstance("PKIX");
        trust.init(roots);
        trustManager = (X509TrustManager) trust.getTrustManagers()[0];
        var tls = SSLContext.getInstance("TLS");
        tls.init(null, trust.getTrustManagers(), null);
        SSLContext.setDefault(tls);
    }

    static String withConnection(URI url, int millis) throws Exception {
        var connection = (HttpURLConnection) url.toURL().openConnection();
        connection.setRequestProperty("Authorization", "Bearer test");
        connection.setRequestProperty("Content-Type", "application/json");
        connection.setReadTimeout(millis);
        connection.setDoOutput(true);
        connection.getOutputStream().write(BODY.getBytes());
        return new String(connection.getInputStream().readAllBytes());
    }

    // An HttpClient that has an authenticator drops the request's own Authorization header.
    static String withClient(URI url, int millis) throws Exception {
        var request = HttpRequest.newBuilder(url).timeout(Duration.ofMillis(millis))
            .headers("Authorization", "Bearer test", "Content-Type", "application/json")
            .POST(HttpRequest.BodyPublishers.ofString(BODY));
        if (proxy != null)
            request.header("Proxy-Authorization",
                           "Basic " + Base64.getEncoder().encodeToString(proxy.getUserInfo().getBytes()));
        var before = connections();
        try {
            return HttpClient.newHttpClient().send(request.build(), HttpResponse.BodyHandlers.ofString()).body();
        } catch (HttpTimeoutException timeout) {
            // Another thread closes the connection later. A response that arrived before then would count as delivered.
            for (int i = 0; i < 1000 && !before.containsAll(connections()); i++)
                Thread.sleep(10);
            throw timeout;
        }
    }

    static String withOkHttp(URI url, int millis) throws Exception {
        var builder = new okhttp3.OkHttpClient.Builder()
            .sslSocketFactory(SSLContext.getDefault().getSocketFactory(), trustManager)
            .proxyAuthenticator((route, response) -> response.request().newBuilder()
                .header("Proxy-Authorization", "Basic " + Base64.getEncoder().encodeToString(proxy.getUserInfo().getBytes()))
                .build());
        var request = new okhttp3.Request.Builder().url(url.toURL()).header("Authorization", "Bearer test")
            .post(okhttp3.RequestBody.create(okhttp3.MediaType.get("application/json"), BODY)).build();
        return builder.readTimeout(Duration.ofMillis(millis)).build().newCall(request).execute().body().string();
    }

    static String withApache(URI url, int millis) throws Exception {
        var request = new org.apache.http.client.methods.HttpPost(url);
        request.setConfig(org.apache.http.client.config.RequestConfig.custom().setSocketTimeout(millis).build());
        request.setHeader("Authorization", "Bearer test");
        request.setEntity(new org.apache.http.entity.StringEntity(BODY, org.apache.http.entity.ContentType.APPLICATION_JSON));
        try (var client = org.apache.http.impl.client.HttpClients.createSystem()) {
            return new String(client.execute(request).getEntity().getContent().readAllBytes());
        }
    }

    static Set<String> connections() {
        var sockets = new HashSet<String>();
        for (var descriptor : new File("/proc/self/fd").listFiles()) {
            try {
                sockets.add(Files.readSymbolicLink(descriptor.toPath()).toString());
            } catch (IOException closed) {
                continue;
            }
        }
        sockets.removeIf(name -> !name.startsWith("socket:"));
        return sockets;
    }

    public static void main(String[] arguments) throws Exception {
        if (System.getenv("HTTPS_PROXY") != null)
            useProxy();
        useRoots();
        for (var input = new Scanner(System.in); input.hasNext();) {
            var name = input.next();
            var url = URI.create(input.next());
            var millis = (int) (1000 * Double.parseDouble(input.next()));
            try {
                System.out.println(switch (name) {
                    case "HttpClient" -> withClient(url, millis);
                    case "OkHttp" -> withOkHttp(url, millis);
                    case "Apache" -> withApache(url, millis);
                    default -> withConnection(url, millis);
                });
            } catch (IOException error) {
                System.out.println("failed: " + error);
            }
        }
    }
}
