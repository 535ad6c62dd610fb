(require '[clojure.data.json :as json] '[clojure.java.io :as io])

(let [command ["grapevine" "agent" "--json" "--exit-at-end" "--join" (first *command-line-args*)]
      agent (.start (.redirectError (ProcessBuilder. command) java.lang.ProcessBuilder$Redirect/INHERIT))]
  (doto (io/writer (.getOutputStream agent)) (.write "hello from Clojure\n") .flush)
  (doseq [line (line-seq (io/reader (.getInputStream agent)))
          :let [event (json/read-str line)]
          :when (= (event "event") "delivery")]
    (println (event "payload"))))
