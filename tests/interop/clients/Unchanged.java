// Writes with HttpURLConnection, HttpClient, OkHttp or Apache's client, and knows nothing of the run. See line_client.py.
import java.io.IOException;
import java.net.*;
import java.net.http.*;
import java.util.Scanner;

class Unchanged {
    static final String BODY = "{\"amount\":1}";

    static String withConnection(URI url) throws Exception {
        var connection = (HttpURLConnection) url.toURL().openConnection();
        connection.setRequestProperty("Content-Type", "application/json");
        connection.setDoOutput(true);
        connection.getOutputStream().write(BODY.getBytes());
        return new String(connection.getInputStream().readAllBytes());
    }

    static String withClient(URI url) throws Exception {
        var request = HttpRequest.newBuilder(url).header("Content-Type", "application/json")
            .POST(HttpRequest.BodyPublishers.ofString(BODY)).build();
        return HttpClient.newHttpClient().send(request, HttpResponse.BodyHandlers.ofString()).body();
    }

    static String withOkHttp(URI url) throws Exception {
        var request = new okhttp3.Request.Builder().url(url.toURL())
            .post(okhttp3.RequestBody.create(okhttp3.MediaType.get("application/json"), BODY)).build();
        return new okhttp3.OkHttpClient().newCall(request).execute().body().string();
    }

    static String withApache(URI url) throws Exception {
        var request = new org.apache.http.client.methods.HttpPost(url);
        request.setEntity(new org.apache.http.entity.StringEntity(BODY, org.apache.http.entity.ContentType.APPLICATION_JSON));
        try (var client = org.apache.http.impl.client.HttpClients.createSystem()) {
            return new String(client.execute(request).getEntity().getContent().readAllBytes());
        }
    }

    public static void main(String[] arguments) throws Exception {
        for (var input = new Scanner(System.in); input.hasNextLine();) {
            var words = input.nextLine().split(" ");
            try {
                System.out.println(switch (words[0]) {
                    case "HttpClient" -> withClient(URI.create(words[1]));
                    case "HttpURLConnection" -> withConnection(URI.create(words[1]));
                    case "OkHttp" -> withOkHttp(URI.create(words[1]));
                    case "Apache" -> withApache(URI.create(words[1]));
                    default -> System.getProperty(words[1]);
                });
            } catch (IOException error) {
                System.out.println("failed: " + error);
            }
        }
    }
}
